# Encrypts the connections to RabbitMQ (port 5671) and MongoDB with certificates from your own CA, for example from
# cert-manager. Create these first:
#
#   ConfigMap private-ca    ca.crt: the certificate of the CA
#   Secret rabbitmq-tls     tls.crt and tls.key for rabbitmq.photo-pipeline.svc
#   Secret mongodb-tls      tls.crt and tls.key for *.mongodb-svc.photo-pipeline.svc.cluster.local
#
# The operators then update the servers and their URLs. With your own servers, you need only the ConfigMap, and URLs
# with amqps:// and tls=true. The servers of the single-node overlay do not support TLS.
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
    options:
      disableNameSuffixHash: true
      labels: {app.kubernetes.io/part-of: photo-pipeline}
