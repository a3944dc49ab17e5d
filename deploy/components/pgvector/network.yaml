apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: search-to-pgvector
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: photo-pipeline}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [search, commands]}
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: pgvector}
      ports:
        - {protocol: TCP, port: 5432}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pgvector-from-search
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: pgvector}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: photo-pipeline}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [search, commands]}
      ports:
        - {protocol: TCP, port: 5432}
