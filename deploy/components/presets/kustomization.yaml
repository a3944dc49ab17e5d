# Your own presets, with their logos and fonts. The ConfigMap to create first: docs/operations/kubernetes.md#presets.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  # The API follows the file; `recover` reads it in a pod of archive.
  - path: mount.yaml
    target: {kind: Deployment, name: api|archive}
