# Cases for "promtool test rules". test_monitoring.py writes rules.json from the manifests.
rule_files: [rules.json]
tests:
  - name: a stage of another package has no worker
    interval: 1m
    input_series:
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="caption", pod="reconcile-1"}', values: 0+60x14 0x5}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="caption", pod="reconcile-2"}', values: 0+60x14 0x5}
      - {series: 'photo_stage_paused{job="photo-pipeline", namespace="photos", stage="caption", pod="reconcile-1"}', values: 0x20}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="resize", pod="reconcile-1"}', values: 590x20}
      - {series: 'photo_stage_paused{job="photo-pipeline", namespace="photos", stage="resize", pod="reconcile-1"}', values: 0x20}
      - {series: 'photo_stage_paused{job="photo-pipeline", namespace="photos", stage="detect", pod="reconcile-1"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: PhotoWaitsLong, exp_alerts: []}
      - eval_time: 12m
        alertname: PhotoWaitsLong
        exp_alerts:
          - exp_labels: {namespace: photos, stage: caption, severity: warning}
            exp_annotations:
              summary: "photos: A photo has waited 12m 0s for caption"
              description: The stage has no worker, hangs or is too slow. Imports and reprocessing jobs wait too.
              action: GET /queues has the consumers and the rate of the stage. Start its role, read its log, or add replicas.
      - {eval_time: 15m, alertname: PhotoWaitsLong, exp_alerts: []}
  - name: an operator has paused the stage
    interval: 1m
    input_series:
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="detect", pod="reconcile-1"}', values: 0+60x20}
      - {series: 'photo_stage_paused{job="photo-pipeline", namespace="photos", stage="detect", pod="reconcile-1"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 20m, alertname: PhotoWaitsLong, exp_alerts: []}
  - name: the backup is overdue, and the keys file was unreadable for a moment
    interval: 1m
    input_series:
      - {series: 'photo_check_failed{job="photo-pipeline", namespace="photos", check="backup", pod="reconcile-1"}', values: 1x14 0x5}
      - {series: 'photo_check_failed{job="photo-pipeline", namespace="photos", check="keys file", pod="api-1"}', values: 1x2 0x17}
    alert_rule_test:
      - eval_time: 12m
        alertname: PhotoCheckFails
        exp_alerts:
          - exp_labels: {namespace: photos, check: backup, severity: warning}
            exp_annotations:
              summary: "photos: The health check backup fails"
              description: The service may look healthy all the same, for example without a recent backup, or while a revoked key still works.
              action: Operations in the web UI, or photo-pipeline check, gives the reason. See docs/operations/monitoring.md.
      - {eval_time: 16m, alertname: PhotoCheckFails, exp_alerts: []}
  - name: an ordinary day with damaged uploads, slow clients and one burst
    interval: 1m
    input_series:
      - {series: 'rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", namespace="photos", queue="resize.dead"}', values: 0+1x90}
      - {series: 'photo_open_dead_letters{job="photo-pipeline", namespace="photos", queue="resize.dead"}', values: 0x90}
      - {series: 'photo_dead_letters_total{job="photo-pipeline", namespace="photos", stage="resize", code="unreadable_image"}', values: 0+1x90}
      - {series: 'photo_uploads_total{job="photo-pipeline", namespace="photos", result="accepted"}', values: 0+50x90}
      - {series: 'photo_uploads_total{job="photo-pipeline", namespace="photos", result="overloaded"}', values: 0x20 30 60 90x68}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="photos", role="api", route="/upload", status="202"}', values: 0+50x90}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="photos", role="api", route="/upload", status="503"}', values: 0x20 30 60 90x68}
      - {series: 'photo_http_request_seconds_bucket{job="photo-pipeline", namespace="photos", role="api", method="POST", route="/upload", le="10"}', values: 0x90}
      - {series: 'photo_http_request_seconds_bucket{job="photo-pipeline", namespace="photos", role="api", method="POST", route="/upload", le="+Inf"}', values: 0+50x90}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="0.1"}', values: 0+50x90}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="10"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="+Inf"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_outcome_seconds_bucket{job="photo-pipeline", namespace="photos", status="done", le="10"}', values: 0+50x90}
      - {series: 'photo_outcome_seconds_bucket{job="photo-pipeline", namespace="photos", status="done", le="300"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'photo_outcome_seconds_bucket{job="photo-pipeline", namespace="photos", status="done", le="+Inf"}', values: 0+50x20 1150 1300 1450+50x67}
      - {series: 'up{job="photo-pipeline", namespace="photos", role="all"}', values: 1x90}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="resize"}', values: 0x90}
      # Moderators come back after a night, and one check in a hundred could not run.
      - {series: 'photo_review_wait_seconds{job="photo-pipeline", namespace="photos", cause="detection"}', values: 57600+60x60 0x29}
      - {series: 'photo_verdicts_total{job="photo-pipeline", namespace="photos", verdict="passed"}', values: 0+90x90}
      - {series: 'photo_verdicts_total{job="photo-pipeline", namespace="photos", verdict="review"}', values: 0+9x90}
      - {series: 'photo_verdicts_total{job="photo-pipeline", namespace="photos", verdict="incomplete"}', values: 0+1x90}
    promql_expr_test:
      - {expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[90m]))', eval_time: 90m, exp_samples: []}
  - name: a lost original, many damaged uploads, lasting overload, a slow storage and server errors
    interval: 1m
    input_series:
      - {series: 'rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", namespace="photos", queue="resize.dead"}', values: 500x40}
      - {series: 'photo_open_dead_letters{job="photo-pipeline", namespace="photos", queue="resize.dead", pod="reconcile-1"}', values: 1x40}
      - {series: 'photo_open_dead_letters{job="photo-pipeline", namespace="photos", queue="resize.dead", pod="reconcile-2"}', values: 1x40}
      - {series: 'rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", namespace="photos", queue="caption.dead"}', values: 2x40} # without the gauge
      - {series: 'photo_dead_letters_total{job="photo-pipeline", namespace="photos", stage="resize", code="unreadable_image"}', values: 0+15x40}
      - {series: 'photo_uploads_total{job="photo-pipeline", namespace="photos", result="accepted"}', values: 0+50x40}
      - {series: 'photo_uploads_total{job="photo-pipeline", namespace="photos", result="overloaded"}', values: 0+5x40}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="photos", role="api", route="/upload", status="202"}', values: 0+50x40}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="photos", role="api", route="/upload", status="503"}', values: 0+10x40}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="5"}', values: 0x40}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="10"}', values: 0+50x40}
      - {series: 'photo_upload_store_seconds_bucket{job="photo-pipeline", namespace="photos", le="+Inf"}', values: 0+50x40}
      - {series: 'up{job="photo-pipeline", namespace="photos", role="reconcile"}', values: 1x40}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="resize"}', values: 0x40}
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
  - name: a report has waited for three days, and a detector is turned off in staging
    interval: 1m
    input_series:
      - {series: 'photo_review_wait_seconds{job="photo-pipeline", namespace="photos", cause="report", instance="1"}', values: 259200x20}
      - {series: 'photo_review_wait_seconds{job="photo-pipeline", namespace="photos", cause="report", instance="2"}', values: 259200x20}
      - {series: 'photo_review_wait_seconds{job="photo-pipeline", namespace="photos", cause="detection", instance="1"}', values: 600x20}
      - {series: 'photo_review_wait_seconds{job="photo-pipeline", namespace="staging", cause="report"}', values: 0x20}
      - {series: 'photo_verdicts_total{job="photo-pipeline", namespace="photos", verdict="passed"}', values: 0+1000x20}
      - {series: 'photo_verdicts_total{job="photo-pipeline", namespace="staging", verdict="incomplete"}', values: 0+1x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: PhotoReviewOverdue
        exp_alerts:
          - exp_labels: {namespace: photos, cause: report, severity: warning}
            exp_annotations:
              summary: "photos: A photo has waited 3d 0h 0m 0s for a moderator (report)"
              description: Until somebody decides, a held photo is not served, and a reported one may still be public.
              action: Ask the moderators to open Review in the web UI. If detection holds too many photos, see the verdicts on the dashboard.
    promql_expr_test:
      - expr: count by (namespace) (ALERTS{alertname="PhotoChecksIncomplete", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{namespace="staging"}', value: 1}
  - name: neither staging nor another team's targets raise or silence an alert of production
    interval: 1m
    input_series:
      # Production has lost reconcile, its API fails without any overload, and no upload is accepted beside the damaged ones.
      - {series: 'up{job="photo-pipeline", namespace="photos", role="api"}', values: 1x30}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="photos", route="/upload", status="500"}', values: 0+5x30}
      - {series: 'photo_dead_letters_total{job="photo-pipeline", namespace="photos", code="unreadable_image"}', values: 0+5x30}
      - {series: 'rabbitmq_detailed_queue_consumers{job="photo-pipeline-queues", namespace="photos", queue="resize"}', values: 0x30}
      - {series: 'up{job="photo-pipeline", namespace="staging", role="reconcile"}', values: 1x30}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="staging", stage="resize"}', values: 0x30}
      - {series: 'photo_stage_paused{job="photo-pipeline", namespace="staging", stage="resize"}', values: 1x30}
      - {series: 'photo_uploads_total{job="photo-pipeline", namespace="staging", result="accepted"}', values: 0+1000x30}
      - {series: 'photo_http_requests_total{job="photo-pipeline", namespace="staging", route="/upload", status="202"}', values: 0+1000x30}
      - {series: 'up{job="postgres", namespace="photos", role="postgres-primary"}', values: 0x30}
      - {series: 'up{job="billing", namespace="photos", role="reconcile"}', values: 1x30}
      - {series: 'rabbitmq_detailed_queue_messages_ready{job="rabbitmq", namespace="billing", queue="invoices.dead"}', values: 9x30}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="PhotoReconcileAway", namespace="photos"}', value: 1}
          - {labels: '{alertname="PhotoApiErrors", namespace="photos"}', value: 1}
          - {labels: '{alertname="PhotoManyDamaged", namespace="photos"}', value: 1}
          - {labels: '{alertname="PhotoNoConsumers", namespace="photos"}', value: 1}
  - name: every target disappears
    interval: 1m
    input_series:
      - {series: 'up{job="photo-pipeline", namespace="photos", role="reconcile"}', values: 1x5 stale}
      - {series: 'photo_queue_wait_seconds{job="photo-pipeline", namespace="photos", stage="resize"}', values: 0x5 stale}
    promql_expr_test:
      - expr: &away count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PhotoReconcileAway", namespace="photos"}', value: 1}
      - expr: *away
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="PhotoReconcileAway"}', value: 1}
