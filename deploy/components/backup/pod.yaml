# How the pod of a backup differs from that of another command.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: photo-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          # restic needs up to 10 seconds to remove its lock from the repository.
          terminationGracePeriodSeconds: 30
          initContainers:
            # A Secret's files are symbolic links, and restic would store those. So put the site's folder together again.
            - name: site
              image: photo-pipeline # kustomization.yaml sets it
              imagePullPolicy: IfNotPresent
              command: [find, -L, /run/secrets/site, -maxdepth, "1", -type, f, -exec, install, -m640, -t, /run/site, "{}", +]
              resources:
                requests: {cpu: 25m, memory: 32Mi}
                limits: {cpu: 500m, memory: 64Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: site-secrets, mountPath: /run/secrets/site, readOnly: true}
                - {name: site, mountPath: /run/site}
          containers:
            - name: photo-pipeline
              command: [photo-pipeline, backup]
              env:
                - {$patch: delete, name: PHOTO_API_KEY}
                - {$patch: delete, name: PHOTO_URL}
                - {name: PHOTO_API_KEYS_FILE, value: /run/site/keys}
                - {name: RESTIC_CACHE_DIR, value: /var/tmp/restic}
                # With photos in a bucket, the lock and the dump are here.
                - {name: TMPDIR, value: /var/tmp}
              volumeMounts:
                - {$patch: delete, mountPath: /run/secrets/photo-api-keys}
                - {name: backup, mountPath: /var/tmp, subPath: tmp}
                - {name: backup, mountPath: /var/lib/photo-pipeline/bucket-copy, subPath: bucket-copy}
          volumes:
            - {$patch: delete, name: api-keys}
            - name: backup
              persistentVolumeClaim: {claimName: backup}
            - name: site
              secret: null
              emptyDir: {medium: Memory, sizeLimit: 8Mi}
            # Optional, because deploy/restore-site fetches the folder with this pod. A backup fails without them.
            - name: site-secrets
              projected:
                defaultMode: 0440
                sources:
                  - secret: {name: photo-site, optional: true}
                  - secret: {name: photo-backup, optional: true}
                  - secret:
                      name: photo-api-keys
                      optional: true
                      items:
                        - {key: keys, path: keys}
