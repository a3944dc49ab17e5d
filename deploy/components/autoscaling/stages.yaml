# KEDA counts the messages that are ready, not those in progress. It adds a replica for as many ready messages as one
# replica processes in 10 s; docs/operations/capacity.md has the times of the stages.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  secretTargetRef:
    - {parameter: host, name: photo-pipeline, key: keda-amqp-url}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: resize
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  scaleTargetRef: {name: resize}
  minReplicaCount: 3
  maxReplicaCount: 50
  pollingInterval: 15
  # If KEDA cannot reach RabbitMQ, keep the current replicas, and at least the usual number.
  fallback: {failureThreshold: 4, replicas: 3, behavior: currentReplicasIfHigher}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        # Keep replicas through short pauses between uploads.
        scaleDown: {stabilizationWindowSeconds: 300}
  triggers:
    - type: rabbitmq
      authenticationRef: {name: rabbitmq}
      metadata:
        protocol: amqp
        queueName: resize
        mode: QueueLength
        value: "30"
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: watermark
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  scaleTargetRef: {name: watermark}
  minReplicaCount: 2
  maxReplicaCount: 10
  pollingInterval: 15
  # If KEDA cannot reach RabbitMQ, keep the current replicas, and at least the usual number.
  fallback: {failureThreshold: 4, replicas: 2, behavior: currentReplicasIfHigher}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        # Keep replicas through short pauses between uploads.
        scaleDown: {stabilizationWindowSeconds: 300}
  triggers:
    - type: rabbitmq
      authenticationRef: {name: rabbitmq}
      metadata:
        protocol: amqp
        queueName: watermark
        mode: QueueLength
        value: "196"
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: detect
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  scaleTargetRef: {name: detect}
  minReplicaCount: 2
  maxReplicaCount: 80
  pollingInterval: 15
  # If KEDA cannot reach RabbitMQ, keep the current replicas, and at least the usual number.
  fallback: {failureThreshold: 4, replicas: 2, behavior: currentReplicasIfHigher}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        # Keep replicas through short pauses between uploads.
        scaleDown: {stabilizationWindowSeconds: 300}
  triggers:
    - type: rabbitmq
      authenticationRef: {name: rabbitmq}
      metadata:
        protocol: amqp
        queueName: detect
        mode: QueueLength
        value: "5"
