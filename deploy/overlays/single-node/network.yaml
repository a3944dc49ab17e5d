apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roles-to-rabbitmq
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: rabbitmq}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: photo-pipeline}
      ports:
        - {protocol: TCP, port: amqp}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roles-to-mongodb
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mongodb}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: photo-pipeline}
      ports:
        - {protocol: TCP, port: mongodb}
---
# A member of a replica set connects to itself by its name in the set.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mongodb-to-itself
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mongodb}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: &itself
        - podSelector:
            matchLabels: {app.kubernetes.io/name: mongodb}
      ports: &port
        - {protocol: TCP, port: 27017}
  egress:
    - to: *itself
      ports: *port
