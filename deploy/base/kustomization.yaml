# The nine roles of the pipeline in one namespace, with core objects only. RabbitMQ and MongoDB come from an overlay,
# or from you, with their URLs in the Secret `photo-pipeline`. The Secret `photo-api-keys` has the keys of the API.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: photo-pipeline

labels:
  - pairs:
      app.kubernetes.io/part-of: photo-pipeline
    includeSelectors: false

images:
  - name: photo-pipeline
    newName: photo-pipeline # the name in your registry
    newTag: 0.3.0

resources:
  - namespace.yaml
  - storage.yaml
  - service.yaml
  - ingress.yaml
  - disruption.yaml
  - network.yaml
  - roles/api.yaml
  - roles/resize.yaml
  - roles/watermark.yaml
  - roles/detect.yaml
  - roles/notify.yaml
  - roles/archive.yaml
  - roles/monitor.yaml
  - roles/reconcile.yaml
  - roles/search.yaml

configMapGenerator:
  # A change renames the ConfigMap, which restarts the pods of every role.
  - name: photo-pipeline
    envs: [settings.env]

patches:
  - path: patches/every-role.yaml
    target: {kind: Deployment}
  - path: patches/api.yaml
  - path: patches/notify.yaml
  - path: patches/archive.yaml
