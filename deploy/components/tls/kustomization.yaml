# Encrypt the connections to RabbitMQ and MongoDB, with certificates of your own CA. Which Secrets and ConfigMap to create
# first: docs/operations/kubernetes.md#tls. A patch without its resource changes nothing, so this also fits servers of your own.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - path: trust.yaml
    target: {kind: Deployment}
  - path: rabbitmq.yaml
    target: {kind: RabbitmqCluster}
  - path: mongodb.yaml
    target: {kind: MongoDBCommunity}
  - path: keda.yaml
    target: {kind: TriggerAuthentication, name: rabbitmq}

configMapGenerator:
  # KEDA takes this switch only from a ConfigMap or a Secret.
  - name: keda-tls
    literals: [tls=enable]
    options: {disableNameSuffixHash: true}
