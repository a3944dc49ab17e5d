# Lets `images` in your overlay choose RabbitMQ's series. By itself, Kustomize changes only the images of containers.
images:
  - {kind: RabbitmqCluster, path: spec/image}
