# Photos and archive in S3 instead of shared volumes. Your overlay sets the URLs: docs/operations/kubernetes.md#photos-in-s3.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - network.yaml

patches:
  - path: no-volumes.yaml
    target: {kind: PersistentVolumeClaim, name: photos|archive}
  - path: every-role.yaml
    target: {kind: Deployment}
  - path: api.yaml
  - path: archive.yaml

replacements:
  # The public addresses, as for webhooks.
  - source: {kind: NetworkPolicy, name: notify-to-internet, fieldPath: spec.egress.0.to}
    targets:
      - select: {kind: NetworkPolicy, name: roles-to-s3}
        fieldPaths: [spec.egress.0.to]
