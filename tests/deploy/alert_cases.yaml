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
  - name: an ordinary day with damaged uploads, slow clients and one burst
    interval: 1m
    input_series:
      - {series: 'rabbitmq_detailed_queue_messages_ready{queue="resize.dead"}', values: 0+1x90}
      - {series: 'photo_open_dead_letters{queue="resize.dead"}', values: 0x90}
      - {series: 'photo_dead_letters_total{stage="resize", code="unreadable_image"}', values: 0+1x90}
      - {series: 'photo_uploads_total{result="accepted"}', values: 0+50x90}
      - {series: 'photo_uploads_total{result="overloaded"}', values: 0x20 30 60 90x68}
      - {series: 'photo_http_requests_total{role="api", route="/upload", status="202"}', values: 0+50x90}
      - {series: 'photo_http_requests_total{role="api", route="/upload", status="503"}', values: 0x20 30 60 90x68}
      - {series: 'photo_http_request_seconds_bucket{role="api", method="POST", route="/upload", le="10"}', values: 0x90}
      - {series: 'photo_http_request_seconds_bucket{role="api", method="POST", route="/upload", le="+Inf"}', values: 0+50x90}
      - {series: 'photo_upload_store_seconds_bucket{le="0.1"}', values: 0+50x90}
      - {series: 'photo_upload_store_seconds_bucket{le="10"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_upload_store_seconds_bucket{le="+Inf"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_outcome_seconds_bucket{status="done", le="10"}', values: 0+50x90}
      - {series: 'photo_outcome_seconds_bucket{status="done", le="300"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_outcome_seconds_bucket{status="done", le="+Inf"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'up{role="reconcile"}', values: 1x90}
    promql_expr_test:
      - {expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[90m]))', eval_time: 90m, exp_samples: []}
  - name: a lost original, many damaged uploads, lasting overload, a slow storage and server errors
    interval: 1m
    input_series:
      - {series: 'rabbitmq_detailed_queue_messages_ready{queue="resize.dead"}', values: 500x40}
      - {series: 'photo_open_dead_letters{queue="resize.dead", pod="reconcile-1"}', values: 1x40}
      - {series: 'photo_open_dead_letters{queue="resize.dead", pod="reconcile-2"}', values: 1x40}
      - {series: 'rabbitmq_detailed_queue_messages_ready{queue="caption.dead"}', values: 2x40} # without the gauge
      - {series: 'photo_dead_letters_total{stage="resize", code="unreadable_image"}', values: 0+15x40}
      - {series: 'photo_uploads_total{result="accepted"}', values: 0+50x40}
      - {series: 'photo_uploads_total{result="overloaded"}', values: 0+5x40}
      - {series: 'photo_http_requests_total{role="api", route="/upload", status="202"}', values: 0+50x40}
      - {series: 'photo_http_requests_total{role="api", route="/upload", status="503"}', values: 0+10x40}
      - {series: 'photo_upload_store_seconds_bucket{le="5"}', values: 0x40}
      - {series: 'photo_upload_store_seconds_bucket{le="10"}', values: 0+50x40}
      - {series: 'photo_upload_store_seconds_bucket{le="+Inf"}', values: 0+50x40}
      - {series: 'up{role="reconcile"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="PhotoDeadLetters", queue="resize.dead"}', value: 1}
          - {labels: '{alertname="PhotoDeadLetters", queue="caption.dead"}', value: 1}
          - {labels: '{alertname="PhotoManyDamaged"}', value: 1}
          - {labels: '{alertname="PhotoUploadsRefused"}', value: 1}
          - {labels: '{alertname="PhotoUploadSlow"}', value: 1}
          - {labels: '{alertname="PhotoApiErrors"}', value: 1}
