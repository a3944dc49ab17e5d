# The trusted signers of Content Credentials in uploads. The ConfigMap to create first: docs/operations/kubernetes.md#content-credentials.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - path: stage.yaml
    target: {kind: Deployment, name: resize|watermark|detect}
