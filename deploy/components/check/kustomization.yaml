# Runs `photo-pipeline check` before each worker starts, so that a rollout shows what a new pod lacks:
#
#   kubectl -n photo-pipeline logs deploy/resize -c check
#
# It is optional, because roles wait for their servers anyway, and during an outage it keeps new pods from starting.
# List it last: the init container is a copy of the role's container, with its settings, volumes and permissions.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target: {kind: Deployment, name: resize|watermark|detect}
    patch: |
      - {op: add, path: /spec/template/spec/initContainers, value: []}
      - {op: copy, from: /spec/template/spec/containers/0, path: /spec/template/spec/initContainers/0}
      - {op: replace, path: /spec/template/spec/initContainers/0/name, value: check}
      - {op: add, path: /spec/template/spec/initContainers/0/args/0, value: check}  # check --role resize --wait=10min
      - {op: add, path: /spec/template/spec/initContainers/0/args/-, value: --wait=10min}
      - {op: remove, path: /spec/template/spec/initContainers/0/ports}
      - {op: remove, path: /spec/template/spec/initContainers/0/startupProbe}
      - {op: remove, path: /spec/template/spec/initContainers/0/livenessProbe}
      - {op: remove, path: /spec/template/spec/initContainers/0/readinessProbe}
