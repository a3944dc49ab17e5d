apiVersion: apps/v1
kind: Deployment
metadata:
  name: every-reader
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          env:
            - {name: PHOTO_PRESETS_FILE, value: /run/presets/presets.toml}
          volumeMounts:
            # The whole folder: Kubernetes never updates a file that is mounted with subPath.
            - {name: presets, mountPath: /run/presets, readOnly: true}
      volumes:
        - name: presets
          configMap: {name: photo-presets}
