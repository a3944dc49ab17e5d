# No kustomization lists this file, so that `kubectl delete -k` keeps the photos.
# Argo CD and Flux keep an object with these annotations. Do not add the application's label: `--prune` selects by it.
# On one node, all pods can mount the same ReadWriteOnce volume, which every cluster supports.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: photos
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: archive
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
