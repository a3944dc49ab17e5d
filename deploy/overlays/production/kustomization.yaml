# Several nodes: three RabbitMQ nodes and three MongoDB members, run by their operators; autoscaling;
# metrics and alerts. What to install first, and what to change here: docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: photo-pipeline

resources:
  - ../../base
  - servers/rabbitmq.yaml
  - servers/mongodb.yaml
  - servers/network.yaml

components:
  - ../../components/autoscaling
  - ../../components/monitoring

replicas:
  # Two replicas, so that the loss of a node goes unnoticed.
  - {name: notify, count: 2}
  - {name: archive, count: 2}
  - {name: reconcile, count: 2}
  - {name: search, count: 2}

configMapGenerator:
  - name: photo-pipeline
    behavior: merge
    literals:
      # Your host, as in patches/ingress.yaml.
      - PHOTO_PUBLIC_URL=https://photos.example.com

patches:
  - path: patches/secrets.yaml
    target: {kind: Deployment}
  - path: patches/keda.yaml
  - path: patches/volumes.yaml
    target: {kind: PersistentVolumeClaim}
  - path: patches/ingress.yaml
    target: {kind: Ingress, name: api}
