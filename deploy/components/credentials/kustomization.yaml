# Signs renditions with Content Credentials. Only the stages get the key. Create the Secret first:
#
#   kubectl -n photo-pipeline create secret generic photo-credentials --from-file=chain.pem --from-file=key.pem
#
# After a renewal, replace the Secret and restart the stages:
#
#   kubectl -n photo-pipeline rollout restart deployment/resize deployment/watermark deployment/detect
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - path: stage.yaml
    target: {kind: Deployment, name: resize|watermark|detect}
