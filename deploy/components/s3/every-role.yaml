apiVersion: apps/v1
kind: Deployment
metadata:
  name: every-role
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          env:
            # Optional, because some clusters give pods credentials of their own.
            - name: AWS_ACCESS_KEY_ID
              valueFrom: {secretKeyRef: {name: photo-storage, key: access-key-id, optional: true}}
            - name: AWS_SECRET_ACCESS_KEY
              valueFrom: {secretKeyRef: {name: photo-storage, key: secret-access-key, optional: true}}
            # A pod without credentials must not act with the IAM role of its node.
            - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
          volumeMounts:
            - {$patch: delete, mountPath: /var/lib/photo-pipeline/photos}
      volumes:
        - {$patch: delete, name: photos}
        # Stages copy originals here: PHOTO_MAX_UPLOAD_BYTES for each photo in progress.
        - {name: tmp, emptyDir: {sizeLimit: 1Gi}}
