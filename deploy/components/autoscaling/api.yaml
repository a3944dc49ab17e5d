apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: api
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: api}
  minReplicas: 2
  maxReplicas: 20
  metrics:
    - type: Resource
      resource:
        name: cpu
        # Share of the CPU request. The rest is for the time until a new pod is ready.
        target: {type: Utilization, averageUtilization: 70}
  behavior:
    scaleDown:
      # Keep pods through short pauses: when one stops, its WebSocket clients reconnect at once.
      stabilizationWindowSeconds: 600
      policies:
        - {type: Pods, value: 1, periodSeconds: 60}
