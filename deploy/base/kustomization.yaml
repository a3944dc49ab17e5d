# The nine roles of the pipeline in one namespace, with core objects only. RabbitMQ and MongoDB come from an overlay,
# or from you, with their URLs in the Secret `photo-pipeline`. The Secret `photo-api-keys` has the keys of the API.
# The namespace and the volume claims `photos` and `archive` are not part of it, so that they outlive the application.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: photo-pipeline

labels:
  - pairs:
      app.kubernetes.io/part-of: photo-pipeline
    includeSelectors: false

resources:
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
  - commands.yaml

configMapGenerator:
  # A change renames the ConfigMap, which restarts the pods of every role.
  - name: photo-pipeline
    envs: [settings.env]
  # Only for the replacements below; it does not reach the cluster.
  - name: image
    files: [name=image.yml]
    options:
      annotations: {config.kubernetes.io/local-config: "true"}

patches:
  - path: patches/every-role.yaml
    target: {kind: Deployment}
  - path: patches/api.yaml
  - path: patches/api-keys.yaml
    target: {kind: Deployment, name: api|commands}
  - path: patches/notify.yaml
    target: {kind: Deployment, name: notify|commands}
  - path: patches/archive.yaml
    target: {kind: Deployment, name: archive|commands}
  - path: patches/commands.yaml

# The image's name is the text between ":-" and "}" in image.yml. Override it in your overlay, with `images`.
replacements:
  - source: {kind: ConfigMap, name: image, fieldPath: data.name, options: {delimiter: ":-", index: 1}}
    targets:
      - select: {kind: ConfigMap, name: image}
        fieldPaths: [data.name]
  - source: {kind: ConfigMap, name: image, fieldPath: data.name, options: {delimiter: "}", index: 0}}
    targets:
      - select: {kind: Deployment}
        fieldPaths: [spec.template.spec.containers.0.image]
