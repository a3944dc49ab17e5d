# Mounts your own presets in a cluster without the component site. Put presets.toml, with its logos and fonts, in a folder
# "presets". This command creates or updates the ConfigMap:
#
#   kubectl -n photo-pipeline create configmap photo-presets --from-file=presets --dry-run=client -o yaml \
#     | kubectl apply --server-side -f -
#
# The API reloads the presets within about a minute. Check its log for presets.invalid: running pods keep the previous
# presets, but new pods do not start. A ConfigMap holds 1 MiB, so add larger fonts to your image and use absolute paths.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  # The API follows the file; `recover` reads it in a Job, or in a pod of archive.
  - path: mount.yaml
    target: {kind: Deployment, name: api|archive|commands}
