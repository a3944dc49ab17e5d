# The addresses of Amazon S3 change, so this allows HTTPS to all public ones. For a server in your cluster or network, add a
# policy with its pods or addresses.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: roles-to-s3
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: photo-pipeline}
  policyTypes: [Egress]
  egress:
    - to: [] # kustomization.yaml fills it
      ports:
        - {protocol: TCP, port: 443}
    # The agent of EKS Pod Identity, on the pod's node, which has the credentials of a role. Cilium needs a policy of its own
    # for it, because its ipBlock rules never match the node: toEntities [host].
    - to:
        - ipBlock: {cidr: 169.254.170.23/32}
        - ipBlock: {cidr: "fd00:ec2::23/128"}
      ports:
        - {protocol: TCP, port: 80}
