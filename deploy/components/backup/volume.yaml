# The lock, the dump, restic's cache and the copy of a bucket. The next backup writes them all again. So this claim goes
# with the component, and leaves no copy behind that erasures do not reach.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backup
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/part-of: photo-pipeline
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
