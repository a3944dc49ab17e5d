# Do not rename it: the operator derives from the name the Secret `rabbitmq-default-user`, the Service `rabbitmq` and
# the label app.kubernetes.io/name=rabbitmq, which the network policies select.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: rabbitmq
spec:
  # A quorum queue has members on three nodes and survives the loss of one.
  replicas: 3
  # Existing volumes have this series. Your overlay chooses a newer one: docs/operations/kubernetes.md#upgrade.
  image: rabbitmq:4.3-management
  persistence:
    storage: 20Gi
  resources:
    requests: {cpu: "1", memory: 2Gi}
    # Equal to the request, because RabbitMQ plans with its whole memory limit.
    limits: {cpu: "2", memory: 2Gi}
  rabbitmq:
    additionalConfig: |
      queue_leader_locator = balanced
      disk_free_limit.absolute = 4GB
      # Time to acknowledge a message, in ms. Equal to PHOTO_CONSUMER_TIMEOUT_S.
      consumer_timeout = 1800000
    # docs/internals/reliability.md#retries-after-a-start-of-rabbitmq
    advancedConfig: |
      [{rabbit, [{dead_letter_worker_publisher_confirm_timeout, 5000}]}].
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app.kubernetes.io/name: rabbitmq}
  override:
    statefulSet:
      spec:
        template:
          spec:
            securityContext:
              runAsNonRoot: true
              runAsUser: 999
              runAsGroup: 999
              fsGroup: 999
              seccompProfile: {type: RuntimeDefault}
            # The operator merges these containers into its own, by name.
            initContainers:
              - name: setup-container
                securityContext: &restricted
                  runAsUser: 999
                  allowPrivilegeEscalation: false
                  capabilities: {drop: [ALL]}
            containers:
              - name: rabbitmq
                securityContext: *restricted
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rabbitmq
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: rabbitmq}
