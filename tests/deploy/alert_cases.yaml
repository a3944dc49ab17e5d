# Cases for "promtool test rules". test_monitoring.py writes rules.json from the manifests.
rule_files: [rules.json]
tests:
  - name: a stage of another package has no worker
    interval: 1m
    input_series:
      - {series: 'photo_queue_wait_seconds{stage="caption", pod="reconcile-1"}', values: 0+60x14 0x5}
      - {series: 'photo_queue_wait_seconds{stage="caption", pod="reconcile-2"}', values: 0+60x14 0x5}
      - {series: 'photo_stage_paused{stage="caption", pod="reconcile-1"}', values: 0x20}
      - {series: 'photo_queue_wait_seconds{stage="resize", pod="reconcile-1"}', values: 590x20}
      - {series: 'photo_stage_paused{stage="resize", pod="reconcile-1"}', values: 0x20}
      - {series: 'photo_stage_paused{stage="detect", pod="reconcile-1"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: PhotoWaitsLong, exp_alerts: []}
      - eval_time: 12m
        alertname: PhotoWaitsLong
        exp_alerts:
          - exp_labels: {stage: caption, severity: warning}
            exp_annotations:
              summary: A photo has waited 12m 0s for caption
              description: The stage has no worker, hangs or is too slow. Imports and reprocessing jobs wait too.
              action: GET /queues has the consumers and the rate of the stage. Start its role, read its log, or add replicas.
      - {eval_time: 15m, alertname: PhotoWaitsLong, exp_alerts: []}
  - name: an operator has paused the stage
    interval: 1m
    input_series:
      - {series: 'photo_queue_wait_seconds{stage="detect", pod="reconcile-1"}', values: 0+60x20}
      - {series: 'photo_stage_paused{stage="detect", pod="reconcile-1"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 20m, alertname: PhotoWaitsLong, exp_alerts: []}
  - name: the backup is overdue, and the keys file was unreadable for a moment
    interval: 1m
    input_series:
      - {series: 'photo_check_failed{check="backup", pod="reconcile-1"}', values: 1x14 0x5}
      - {series: 'photo_check_failed{check="keys file", pod="api-1"}', values: 1x2 0x17}
    alert_rule_test:
      - eval_time: 12m
        alertname: PhotoCheckFails
        exp_alerts:
          - exp_labels: {check: backup, severity: warning}
            exp_annotations:
              summary: The health check backup fails
              description: The service may look healthy all the same, for example without a recent backup, or while a revoked key still works.
              action: Operations in the web UI, or photo-pipeline check, gives the reason. See docs/operations/monitoring.md.
      - {eval_time: 16m, alertname: PhotoCheckFails, exp_alerts: []}
