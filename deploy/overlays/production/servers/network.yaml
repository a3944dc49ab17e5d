apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rabbitmq
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: rabbitmq}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: photo-pipeline}
        # KEDA reads the queue lengths.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: keda}
      ports:
        - {protocol: TCP, port: 5672}
        - {protocol: TCP, port: 5671} # with TLS
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        - {protocol: TCP, port: 15692}
    # The operator asks each node whether a quorum depends on it.
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: rabbitmq-system}
      ports:
        - {protocol: TCP, port: 15672}
        - {protocol: TCP, port: 15671} # with TLS
    - from: &nodes
        - podSelector:
            matchLabels: {app.kubernetes.io/name: rabbitmq}
      ports: &cluster
        - {protocol: TCP, port: 4369}
        - {protocol: TCP, port: 25672}
        # Command-line tools on another node.
        - {protocol: TCP, port: 35672, endPort: 35682}
  egress:
    - to: *nodes # since 4.1 it finds them by their names, without the Kubernetes API
      ports: *cluster
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mongodb
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mongodb}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: photo-pipeline}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: mongodb}
      ports:
        - {protocol: TCP, port: 27017}
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: mongodb}
      ports:
        - {protocol: TCP, port: 27017}
    # The agent of each member reads its configuration from the Kubernetes API and reports its progress there. That has
    # an address but no label.
    - ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 6443}
        - {protocol: TCP, port: 16443} # MicroK8s
