# Names the signers whose Content Credentials are trusted in uploads. Create the ConfigMap first, and restart the stages
# whenever you replace it:
#
#   kubectl -n photo-pipeline create configmap photo-trust-list --from-file=trust.pem
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - path: stage.yaml
    target: {kind: Deployment, name: resize|watermark|detect}
