apiVersion: apps/v1
kind: Deployment
metadata:
  name: vision
  namespace: photo-pipeline
  labels: &labels
    app.kubernetes.io/name: photo-pipeline
    app.kubernetes.io/component: vision
spec:
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec: {containers: []}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: vision-to-service, namespace: photo-pipeline}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: vision}
  policyTypes: [Egress]
  egress:
    - to: [{ipBlock: {cidr: 203.0.113.0/24}}] # your vision service
      ports: [{protocol: TCP, port: 443}]
