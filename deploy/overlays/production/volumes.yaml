# No kustomization lists this file, so that `kubectl delete -k` keeps the photos.
# Argo CD and Flux keep an object with these annotations. Do not add the application's label: `--prune` selects by it.
# All roles share the photos, on any node. Set a storage class with ReadWriteMany volumes (NFS, CephFS, EFS, Filestore,
# Azure Files …) and `reclaimPolicy: Retain`. Sizes: docs/operations/capacity.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: photos
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteMany]
  storageClassName: photo-pipeline-rwx
  resources:
    requests: {storage: 500Gi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: archive
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteMany]
  storageClassName: photo-pipeline-rwx
  resources:
    requests: {storage: 500Gi}
