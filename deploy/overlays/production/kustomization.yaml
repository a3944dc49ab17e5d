# Three RabbitMQ nodes and three MongoDB members, run by their operators, with autoscaling, metrics and alerts.
# docs/operations/kubernetes.md#install has the commands. The cluster needs:
#
# - at least three nodes, a network plugin that enforces network policies, and an ingress controller;
# - no Linux 6.19 to 7.0.13 on MongoDB's nodes: docs/operations/containers.md#mongodb-and-the-kernel;
# - the RabbitMQ cluster operator 2.12 or newer, whose Secret has the key connection_string. It must run in the namespace
#   rabbitmq-system, and watch the namespace photo-pipeline;
# - MongoDB Controllers for Kubernetes 1.0.1 or newer. It must watch that namespace, and have its service account and
#   roles there;
# - metrics-server, and KEDA 2.17 or newer in the namespace keda;
# - the Prometheus operator in the namespace monitoring, selecting the monitors and rules of all namespaces (in
#   kube-prometheus-stack: …SelectorNilUsesHelmValues: false), kube-state-metrics, and Grafana with the dashboard sidecar;
# - a storage class photo-pipeline-rwx with ReadWriteMany, fsync and atomic rename, such as NFS 4, CephFS, EFS or
#   Filestore. The component s3 replaces it. Give the volume "archive" a different storage class than the photos.
#
# If RabbitMQ's operator, KEDA, Prometheus or the ingress controller run in other namespaces, add those to
# base/network.yaml and servers/network.yaml.
#
# Set the image and the host in your own overlay; without the component site, also PHOTO_PUBLIC_URL. The Secret photos-tls
# must have the host's certificate. Set the sizes and storage classes in your copy of volumes.yaml. If you set
# PHOTO_TOPOLOGY_PREFIX, also add it to the queue names in components/.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: photo-pipeline

resources:
  - ../../base
  - servers/rabbitmq.yaml
  - servers/mongodb.yaml
  - servers/network.yaml

configurations:
  - servers/image-fields.yaml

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
  - path: patches/ingress.yaml
    target: {kind: Ingress, name: api}
