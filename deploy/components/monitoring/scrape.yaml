# Scrape every role on its probe port. Alerts and dashboard select by the label `job`, and the operator adds `namespace`.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: photo-pipeline
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: photo-pipeline}
  podMetricsEndpoints:
    - port: health
      path: /metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: role
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {targetLabel: job, replacement: photo-pipeline}
---
# RabbitMQ has the totals of a node on one path and the figures of each queue on another, which returns only the
# requested families. The node of a quorum queue's leader has the right figure: take the maximum over the nodes.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: rabbitmq}
  endpoints:
    - port: prometheus
      path: /metrics
      interval: 30s
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {targetLabel: job, replacement: photo-pipeline-rabbitmq}
    - port: prometheus
      path: /metrics/detailed
      params:
        family: [queue_coarse_metrics, queue_consumer_count]
      interval: 30s
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {targetLabel: job, replacement: photo-pipeline-queues}
