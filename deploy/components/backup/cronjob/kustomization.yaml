# A part of the component backup: the CronJob, with a copy of the pod of the Deployment "commands".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - cronjob.yaml

replacements:
  - source: {kind: Deployment, name: commands, fieldPath: spec.template.spec}
    targets:
      - select: {kind: CronJob, name: photo-backup}
        fieldPaths: [spec.jobTemplate.spec.template.spec]
