# Gives every role the settings and presets of a folder from `photo-pipeline init`. deploy/site-secrets puts that folder
# into the cluster: docs/operations/kubernetes.md#install.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

configMapGenerator:
  - name: photo-pipeline
    behavior: merge
    literals:
      - PHOTO_SETTINGS_FILE=/run/site/settings.env
      # The folder's own line has a path of the machine on which `init` ran.
      - PHOTO_PRESETS_FILE=/run/site/presets.toml
      # Empty, because the example in overlays/production would override the folder's URL.
      - PHOTO_PUBLIC_URL=

patches:
  - path: every-role.yaml
    target: {kind: Deployment}
