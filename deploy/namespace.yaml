# No kustomization lists this file, because deleting a namespace also deletes its volumes and Secrets.
# Argo CD and Flux keep an object with these annotations. Do not add the application's label: `--prune` selects by it.
apiVersion: v1
kind: Namespace
metadata:
  name: photo-pipeline
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
