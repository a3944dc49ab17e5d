apiVersion: apps/v1
kind: Deployment
metadata:
  name: every-role
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          volumeMounts:
            # The whole folder: Kubernetes never updates a file that is mounted with subPath.
            - {name: site, mountPath: /run/site, readOnly: true}
      volumes:
        # Not optional, because no role may start without the site's keys and presets. The name has no hash, so that a
        # change needs no rollout, and `rollout undo` brings back no old file.
        - name: site
          secret: {secretName: photo-site, defaultMode: 0440}
