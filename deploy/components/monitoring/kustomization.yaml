# Metrics, alerts and a dashboard. Needs the Prometheus operator, and Grafana with the usual dashboard sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - scrape.yaml
  - alerts.yaml

configMapGenerator:
  - name: photo-pipeline-dashboard
    files: [photo-pipeline.json=dashboard.json]
    options:
      disableNameSuffixHash: true
      labels: {grafana_dashboard: "1", app.kubernetes.io/part-of: photo-pipeline}
