# For the repository and the heartbeat.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: backup-to-internet
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: photo-pipeline, app.kubernetes.io/component: backup}
  policyTypes: [Egress]
  egress:
    - to: [] # kustomization.yaml fills it
      ports:
        - {protocol: TCP, port: 443}
