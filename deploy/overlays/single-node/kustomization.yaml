# Everything on one node of a plain cluster (kind, k3s, minikube): one RabbitMQ, one MongoDB, one pod per role.
# No custom resources, no shared storage class; survives restarts of pods, but not the loss of the node.
#
# To choose the storage class of the servers, add this to your overlay before their first start:
#
#   patches:
#     - target: {kind: StatefulSet}
#       patch: |
#         - {op: add, path: /spec/volumeClaimTemplates/0/spec/storageClassName, value: retained}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: photo-pipeline

resources:
  - ../../base
  - rabbitmq/rabbitmq.yaml
  - mongodb/mongodb.yaml
  - network.yaml

replicas:
  - {name: api, count: 1}
  - {name: resize, count: 1}
  - {name: watermark, count: 1}
  - {name: detect, count: 1}

configMapGenerator:
  - name: rabbitmq
    files: [rabbitmq/20-photo-pipeline.conf]
  - name: mongodb
    files: [mongodb/create-user.js, mongodb/replica-set.js]

generatorOptions:
  labels: {app.kubernetes.io/part-of: photo-pipeline}

patches:
  - path: patches/requests.yaml
    target: {kind: Deployment}
  # It would publish the API, and its keys, without encryption.
  - patch: |
      $patch: delete
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: api}
  - path: patches/ingress-to-api.yaml
    target: {kind: NetworkPolicy, name: ingress-to-api}
  - path: patches/no-disruption-budget.yaml
    target: {kind: PodDisruptionBudget}
