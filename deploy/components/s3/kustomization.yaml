# Stores the photos and the archive in S3, so that the cluster needs no ReadWriteMany volume: do not apply volumes.yaml.
# Set the URLs in your overlay:
#
#   configMapGenerator:
#     - name: photo-pipeline
#       behavior: merge
#       literals:
#         - PHOTO_STORAGE_URL=s3://my-bucket/photos?region=eu-central-1
#         - PHOTO_ARCHIVE_URL=s3://my-bucket/archive?region=eu-central-1
#
# Put the bucket's key into the site's settings.env, as PHOTO_S3_ACCESS_KEY_ID and PHOTO_S3_SECRET_ACCESS_KEY, so that a
# restore brings it back. On EKS, you can give the service account a role instead (IRSA or Pod Identity). Or keep the key out of
# the backups, in a Secret:
#
#   kubectl -n photo-pipeline create secret generic photo-storage --from-literal=access-key-id=… --from-literal=secret-access-key=…
#
# The network policy roles-to-s3 allows HTTPS to public IP addresses, and the agent of EKS Pod Identity. Add a policy for
# a server in your own network or a VPC endpoint. For a private CA, also use the component tls.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - network.yaml

patches:
  - path: every-role.yaml
    target: {kind: Deployment}
  - path: api.yaml
  - path: archive.yaml
    target: {kind: Deployment, name: archive|commands}

replacements:
  # The public addresses, as for webhooks.
  - source: {kind: NetworkPolicy, name: notify-to-internet, fieldPath: spec.egress.0.to}
    targets:
      - select: {kind: NetworkPolicy, name: roles-to-s3}
        fieldPaths: [spec.egress.0.to]
