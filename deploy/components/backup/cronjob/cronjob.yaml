apiVersion: batch/v1
kind: CronJob
metadata:
  name: photo-backup
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/part-of: photo-pipeline
spec:
  schedule: "17 3 * * *"
  timeZone: Etc/UTC
  # A lock file in a volume also keeps out the Jobs of deploy/run-job.
  concurrencyPolicy: Forbid
  # Written out, so that `kubectl apply` resumes the backups after a restore.
  suspend: false
  jobTemplate:
    spec:
      # A failure is final. A second run would check another sample of the repository, and could hide the damage.
      backoffLimit: 0
      # But a drained node must not cost a night's backup.
      podFailurePolicy:
        rules:
          - action: Ignore
            onPodConditions:
              - {type: DisruptionTarget, status: "True"}
      activeDeadlineSeconds: 82800 # a Job that hangs must not block the next night's
      template:
        metadata:
          labels:
            app.kubernetes.io/name: photo-pipeline
            app.kubernetes.io/component: backup
        spec: {} # kustomization.yaml fills it
