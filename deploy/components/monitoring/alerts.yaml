# Every query selects the jobs of scrape.yaml, and groups by the label `namespace`, which names the installation.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: photo-pipeline
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  groups:
    - name: photo-pipeline.photos
      rules:
        - alert: PhotoDeadLetters
          # RabbitMQ's figure includes damaged uploads, so it counts only while reconcile reports none.
          expr: |
            max by (namespace, queue) (photo_open_dead_letters{job="photo-pipeline", queue=~".+\\.dead"}) > 0
              or (max by (namespace, queue) (rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", queue=~".+\\.dead"}) > 0
                unless on (namespace, queue) photo_open_dead_letters{job="photo-pipeline"})
          for: 1m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value }} dead letters in {{ $labels.queue }}"
            description: Photos or events have failed permanently; each message carries its reason.
            action: List their errors with photo-pipeline dead list; fix the cause, then replay or discard them.
        - alert: PhotoManyDamaged
          expr: |
            sum by (namespace) (increase(photo_dead_letters_total{job="photo-pipeline", code=~"unreadable_image|too_many_pixels"}[1h])) > 20
              unless sum by (namespace) (increase(photo_dead_letters_total{job="photo-pipeline", code=~"unreadable_image|too_many_pixels"}[1h]))
                <= 0.2 * sum by (namespace) (increase(photo_uploads_total{job="photo-pipeline", result="accepted"}[1h]))
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.namespace }}: {{ $value | printf "%.0f" }} photos of the last hour cannot be read'
            description: That is over a fifth of the uploads, so the cause may be a client, a proxy, the storage or a decoder.
            action: photo-pipeline dead list names the errors, and Operations in the web UI the uploaders. If the files open elsewhere, fix the cause and replay them.
        - alert: PhotoRetryStorm
          expr: |
            sum by (namespace, stage) (rate(photo_stage_attempts_total{job="photo-pipeline", result=~"retrying|postponed|returned"}[10m]))
              / sum by (namespace, stage) (rate(photo_stage_attempts_total{job="photo-pipeline"}[10m])) > 0.2
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value | humanizePercentage }} of the attempts of {{ $labels.stage }} end in a retry"
            description: Attempts fail with transient errors of storage, database or sandbox; if these persist, photos become dead letters.
            action: Look at `error` in the stage's log lines, then at what it names - the volume, MongoDB, RabbitMQ, or the memory of the pods.
        - alert: PhotoEventRetries
          expr: |
            sum by (namespace, subscriber) (rate(photo_subscriber_events_total{job="photo-pipeline", result=~"retrying|postponed"}[30m]))
              / sum by (namespace, subscriber) (rate(photo_subscriber_events_total{job="photo-pipeline"}[30m])) > 0.1
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value | humanizePercentage }} of the attempts of {{ $labels.subscriber }} end in a retry"
            description: A webhook's receiver or the archive fails. Webhooks are retried for three days; then their events are dead letters.
            action: Look at `error` in the log lines `event.retrying` of this role, which name the receiver.
        - alert: PhotoPurgesOwed
          expr: max by (namespace) (photo_purge_wait_seconds{job="photo-pipeline"}) > 300
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: A purge has been owed for {{ $value | humanizeDuration }}"
            description: A cache may still serve photos that were rejected, deleted or erased. No purge is lost; all are sent when the cache accepts them.
            action: GET /queues has the cache's error in `purges`. Correct PHOTO_PURGE_URLS or PHOTO_PURGE_TOKEN, and see whether notify runs.
        - alert: PhotoSlow
          expr: |
            histogram_quantile(0.95, sum by (namespace, le) (rate(photo_outcome_seconds_bucket{job="photo-pipeline", status="done"}[15m]))) > 60
          for: 30m # longer than the window, in which one burst stays for 15 minutes
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The slowest 5 % of photos take more than {{ $value | humanizeDuration }}"
            description: From upload to outcome, over the last 15 minutes, with the wait for an owner's turn.
            action: Compare the backlog of the queues, and the uploads that wait for their turn, with the times of the stages on the dashboard; raise maxReplicaCount of the slowest stage.
        - alert: PhotoNotDispatched
          expr: |
            sum by (namespace) (increase(photo_uploads_total{job="photo-pipeline", result="accepted"}[30m])) > 0
              and max by (namespace) (rabbitmq_detailed_queue_messages{job="photo-pipeline-queues", queue="resize"}) == 0
              unless sum by (namespace) (increase(photo_stage_attempts_total{job="photo-pipeline", stage="resize"}[30m])) > 0
          for: 10m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: Photos are accepted, but neither queued nor processed"
            description: The outbox is not being published, neither by the API after its response nor by reconcile later.
            action: Look at the logs of reconcile for `reconcile.not_dispatched`, and whether RabbitMQ accepts messages (alarms, quorum). No photo is lost; all are published when it does.
        - alert: PhotoReconcileAway
          # Only reconcile has this gauge, whatever its process is called. An installation counts for an hour after its last target.
          expr: |
            (group by (namespace) (last_over_time(up{job=~"photo-pipeline|photo-pipeline-rabbitmq"}[1h]))
              unless on (namespace) photo_queue_wait_seconds{job="photo-pipeline"})
              or absent_over_time(up{job=~"photo-pipeline|photo-pipeline-rabbitmq"}[1h])
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: '{{ or $labels.namespace "No target has the job photo-pipeline" }}: No reconcile is running'
            description: Photos whose first message could not be sent at upload now wait for ever.
            action: kubectl -n {{ $labels.namespace }} describe deployment/reconcile, and read its log.
    - name: photo-pipeline.moderation
      rules:
        - alert: PhotoReviewOverdue
          expr: max by (namespace, cause) (photo_review_wait_seconds{job="photo-pipeline"}) > 24 * 3600
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: A photo has waited {{ $value | humanizeDuration }} for a moderator ({{ $labels.cause }})"
            description: Until somebody decides, a held photo is not served, and a reported one may still be public.
            action: Ask the moderators to open Review in the web UI. If detection holds too many photos, see the verdicts on the dashboard.
        - alert: PhotoChecksIncomplete
          # PhotoCheckFails misses a detector that is turned off, or that fails only on photos.
          expr: |
            sum by (namespace) (increase(photo_verdicts_total{job="photo-pipeline", verdict="incomplete"}[1h]))
              / sum by (namespace) (increase(photo_verdicts_total{job="photo-pipeline", verdict=~"passed|review|blocked|incomplete"}[1h])) > 0.05
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value | humanizePercentage }} of the last hour's photos are held because a check could not run"
            description: Detection has found nothing in these photos, but the gate holds them until all checks have run.
            action: Review in the web UI names the check. Fix it, and reprocess the photos, as in docs/reference/moderation.md#a-check-that-could-not-run.
    - name: photo-pipeline.queues
      rules:
        - alert: PhotoBacklog
          expr: |
            max by (namespace, queue) (rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", queue=~"resize|watermark|detect"})
              / sum by (namespace, queue) (label_replace(rate(photo_stage_attempts_total{job="photo-pipeline", result="done"}[10m]), "queue", "$1", "stage", "(.+)"))
              > 600
              unless on (namespace, queue) label_replace(photo_stage_paused{job="photo-pipeline"} == 1, "queue", "$1", "stage", "(.+)")
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The queue {{ $labels.queue }} needs {{ $value | humanizeDuration }} to become empty"
            description: At the rate of the last ten minutes. New uploads wait as long.
            action: See whether the stage's replicas are at maxReplicaCount, and whether there are nodes for more; see docs/operations/capacity.md.
        - alert: PhotoWaitsLong
          expr: |
            max by (namespace, stage) (photo_queue_wait_seconds{job="photo-pipeline"}) > 600
              unless on (namespace, stage) photo_stage_paused{job="photo-pipeline"} == 1
          for: 1m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: A photo has waited {{ $value | humanizeDuration }} for {{ $labels.stage }}"
            description: The stage has no worker, hangs or is too slow. Imports and reprocessing jobs wait too.
            action: GET /queues has the consumers and the rate of the stage. Start its role, read its log, or add replicas.
        - alert: PhotoQueueStands
          expr: |
            max by (namespace, queue) (min_over_time(rabbitmq_detailed_queue_messages_ready{job="photo-pipeline-queues", queue=~"resize|watermark|detect"}[15m])) > 0
              unless on (namespace, queue) sum by (namespace, queue) (label_replace(increase(photo_stage_attempts_total{job="photo-pipeline"}[15m]), "queue", "$1", "stage", "(.+)")) > 0
              unless on (namespace, queue) label_replace(photo_stage_paused{job="photo-pipeline"} == 1, "queue", "$1", "stage", "(.+)")
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: Photos wait in {{ $labels.queue }} and none is being processed"
            description: The oldest photo has waited for at least 15 minutes.
            action: Read the stage's log; a held delivery logs `delivery.handler_failed`. Restart with kubectl rollout restart if the log shows nothing.
        - alert: PhotoNoConsumers
          expr: |
            max by (namespace, queue) (rabbitmq_detailed_queue_consumers{job="photo-pipeline-queues", queue=~"resize|watermark|detect|processed_images\\..+", queue!~".+\\.dead"}) == 0
              unless on (namespace, queue) label_replace(photo_stage_paused{job="photo-pipeline"} == 1, "queue", "$1", "stage", "(.+)")
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: The queue {{ $labels.queue }} has no consumer"
            description: Its messages are safe and wait.
            action: See whether the role's pods run and are ready; their /readyz names what is unavailable.
        - alert: PhotoBrokerNearAlarm
          expr: |
            rabbitmq_process_resident_memory_bytes{job="photo-pipeline-rabbitmq"}
              / rabbitmq_resident_memory_limit_bytes{job="photo-pipeline-rabbitmq"} > 0.85
              or rabbitmq_disk_space_available_bytes{job="photo-pipeline-rabbitmq"}
                / rabbitmq_disk_space_available_limit_bytes{job="photo-pipeline-rabbitmq"} < 1.5
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: RabbitMQ on {{ $labels.instance }} is close to its memory or disk alarm"
            description: Under an alarm it blocks publishers; uploads are still accepted, and nothing is processed.
            action: Give it memory or disk; find the queue that grows.
    - name: photo-pipeline.service
      rules:
        - alert: PhotoApiErrors
          # PhotoUploadsRefused decides about the 503 of a burst of uploads.
          expr: |
            (sum by (namespace) (rate(photo_http_requests_total{job="photo-pipeline", status=~"5..", route!~"/healthz|/readyz|/metrics"}[5m]))
              - sum by (namespace) (rate(photo_uploads_total{job="photo-pipeline", result="overloaded"}[5m]))
              or sum by (namespace) (rate(photo_http_requests_total{job="photo-pipeline", status=~"5..", route!~"/healthz|/readyz|/metrics"}[5m])))
              / sum by (namespace) (rate(photo_http_requests_total{job="photo-pipeline", route!~"/healthz|/readyz|/metrics"}[5m])) > 0.02
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value | humanizePercentage }} of the API's responses are server errors"
            description: 5xx over the last five minutes, without probes and uploads that were refused as overloaded.
            action: Each is a log line `http.request` with request_id and status; 503 names the unavailable server in its `code`.
        - alert: PhotoStorageLow
          expr: |
            min by (namespace, storage) (photo_storage_free_bytes{job="photo-pipeline"} - photo_storage_reserve_bytes{job="photo-pipeline"}) < 2 * 1024^3
              or min by (namespace, storage) (photo_storage_free_bytes{job="photo-pipeline"} - photo_storage_reserve_bytes{job="photo-pipeline"})
                < 6 * (min by (namespace, storage) (photo_storage_free_bytes{job="photo-pipeline"} offset 1h)
                  - min by (namespace, storage) (photo_storage_free_bytes{job="photo-pipeline"}))
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The storage {{ $labels.storage }} has {{ $value | humanize1024 }}B left above its reserve"
            description: That is less than 2 GiB, or lasts less than six hours at the rate of the last hour. Then uploads are refused, or archiving stops.
            action: Enlarge the volume, or free some space with photo-pipeline empty-trash, as in docs/operations/storage.md.
        - alert: PhotoUploadsRefused
          # Clients retry after one burst, so overloaded counts only if it recurs after ten minutes.
          expr: |
            sum by (namespace, result) (rate(photo_uploads_total{job="photo-pipeline", result=~"store_unavailable|storage_unavailable|storage_full"}[5m])) > 0
              or (sum by (namespace, result) (rate(photo_uploads_total{job="photo-pipeline", result="overloaded"}[5m])) > 0
                and sum by (namespace, result) (rate(photo_uploads_total{job="photo-pipeline", result="overloaded"}[5m] offset 10m)) > 0)
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: Uploads are refused with 503: {{ $labels.result }}"
            description: store_unavailable is MongoDB, storage_unavailable the volume for photos, storage_full its free space, overloaded more concurrent uploads than PHOTO_MAX_UPLOADS.
            action: Look at MongoDB's members and primary, or at the free space of the claim `photos` (photo-pipeline empty-trash frees some); against overload, more replicas of api.
        - alert: PhotoUploadSlow
          expr: |
            histogram_quantile(0.95, sum by (namespace, le) (rate(photo_upload_store_seconds_bucket{job="photo-pipeline"}[10m]))) > 5
          for: 15m # longer than the window, in which one burst stays for ten minutes
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The slowest 5 % of uploads take more than {{ $value | humanizeDuration }} to be stored"
            description: Measured from the upload's last byte, so a client's slow connection does not count.
            action: If CPU of the API is not the limit, look at the latency of the volume (each upload is fsynced) and of MongoDB.
        - alert: PhotoEventLoopLate
          expr: |
            histogram_quantile(0.99, sum by (namespace, le, role, instance) (rate(photo_event_loop_lag_seconds_bucket{job="photo-pipeline"}[10m]))) > 0.5
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $labels.instance }} ({{ $labels.role }}) blocks for {{ $value | humanizeDuration }} at a time"
            description: Event loop lag delays everything - responses, acknowledgements, heartbeats to RabbitMQ.
            action: Compare its CPU on the dashboard with its limit; give it more CPU, or the role more replicas.
        - alert: PhotoBrokerAway
          expr: count by (namespace) (photo_broker_connected{job="photo-pipeline"} == 0) > 0
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $value }} processes have no connection to RabbitMQ"
            description: Photos wait. The API still accepts uploads and serves photos, so its pods stay ready.
            action: The /readyz of a worker's pod, and its log, have the reason. Waiting photos are processed once RabbitMQ is available.
        - alert: PhotoCertificateExpires
          expr: min by (namespace, certificate) (photo_certificate_expiration_timestamp_seconds{job="photo-pipeline"}) - time() < 30 * 86400
          for: 60m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The certificate of {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}"
            description: Renditions are not signed after that, and the signatures of earlier ones end too.
            action: Renew the certificate, restart the workers and reprocess the photos, as in docs/reference/content-credentials.md.
        - alert: PhotoSearchIndexFull
          expr: max by (namespace) (photo_search_vectors{job="photo-pipeline", state="evicted"}) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The search index has dropped {{ $value }} photos"
            description: Search by description and similar photos miss the oldest photos.
            action: Raise PHOTO_SEARCH_MAX_PHOTOS and the memory limit of deployment/search, as in docs/reference/search.md, or switch to pgvector.
        - alert: PhotoSearchIndexLags
          expr: max by (namespace) (photo_search_lag_seconds{job="photo-pipeline"}) > 300
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The search index is {{ $value | humanizeDuration }} behind MongoDB"
            description: Search by description and similar photos miss new photos, and the vectors of erased photos stay in the index. This is expected while pgvector is first being filled.
            action: Read the log of deployment/search, and see whether MongoDB and PostgreSQL are available, as in docs/operations/pgvector.md.
        - alert: PhotoSearchUnavailable
          expr: sum by (namespace) (rate(photo_search_seconds_count{job="photo-pipeline", result="unavailable"}[10m])) > 0
          for: 30m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The role search cannot serve some requests"
            description: Searches get 503, and photos whose rules cannot be checked wait for review.
            action: The /readyz of a pod of deployment/search says why, such as a missing text model.
        - alert: PhotoCheckFails
          expr: max by (namespace, check) (photo_check_failed{job="photo-pipeline"}) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: The health check {{ $labels.check }} fails"
            description: The service may look healthy all the same, for example without a recent backup, or while a revoked key still works.
            action: Operations in the web UI, or photo-pipeline check, gives the reason. See docs/operations/monitoring.md.
        - alert: PhotoRoleNotReady
          expr: |
            sum by (namespace, role, instance) (rate(photo_http_requests_total{job="photo-pipeline", route="/readyz", status="503"}[5m])) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $labels.instance }} ({{ $labels.role }}) is not ready"
            description: One of the servers that it needs is unavailable.
            action: Its /readyz names the server - kubectl -n {{ $labels.namespace }} port-forward the pod's port 9000.
        - alert: PhotoRoleDown
          expr: up{job="photo-pipeline"} == 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.namespace }}: {{ $labels.instance }} ({{ $labels.role }}) does not respond on its probe port"
            description: Prometheus cannot read its metrics.
            action: kubectl -n {{ $labels.namespace }} describe the pod; see also whether a NetworkPolicy lets Prometheus in.
