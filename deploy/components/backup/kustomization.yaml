# Backs the site up every night: docs/operations/kubernetes.md#backup. It needs the component site.
#
# List it last, because the CronJob copies the pod of the Deployment "commands", with what the other components have
# added. Patches in your own overlay come later, so give the CronJob photo-backup its own patch, such as for a node selector.
# If you add --keep to its command, also pass that option to `deploy/run-job backup`.
#
# The network policy backup-to-internet allows HTTPS to public IP addresses. Add a policy for a repository or a heartbeat
# monitor in your own network, or on another port.
#
# The claim "backup" must hold a dump of the database, and with the component s3 also the whole bucket. To enlarge it:
#
#   patches:
#     - target: {kind: PersistentVolumeClaim, name: backup}
#       patch: |
#         - {op: replace, path: /spec/resources/requests/storage, value: 500Gi}
#
# With the component monitoring, it adds the alert PhotoBackupFails, which needs kube-state-metrics.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - network.yaml
  - service.yaml
  - volume.yaml

components:
  - cronjob # on its own, because a component's replacements run after its patches

patches:
  - path: pod.yaml
  - path: commands.yaml
  - path: alert.yaml
    target: {kind: PrometheusRule, name: photo-pipeline}
  # The alert sees every namespace, so mark the installations that must have a backup.
  - target: {kind: PodMonitor, name: photo-pipeline}
    patch: |
      - {op: add, path: /spec/podMetricsEndpoints/0/relabelings/-, value: {targetLabel: backup, replacement: nightly}}
  # Fails without the component site.
  - target: {kind: ConfigMap, name: photo-pipeline}
    patch: |
      - {op: test, path: /data/PHOTO_SETTINGS_FILE, value: /run/site/settings.env}

replacements:
  - source: {kind: Deployment, name: commands, fieldPath: spec.template.spec.containers.0.image}
    targets:
      - select: {kind: CronJob, name: photo-backup}
        fieldPaths: [spec.jobTemplate.spec.template.spec.initContainers.0.image]
  # The public addresses, as for webhooks.
  - source: {kind: NetworkPolicy, name: notify-to-internet, fieldPath: spec.egress.0.to}
    targets:
      - select: {kind: NetworkPolicy, name: backup-to-internet}
        fieldPaths: [spec.egress.0.to]
