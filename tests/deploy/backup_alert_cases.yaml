# Cases for "promtool test rules", with the component backup.
rule_files: [rules.json]
tests:
  - name: a nightly backup runs for an hour and fails, and one by hand succeeds
    interval: 5m
    input_series:
      - &installation {series: 'up{job="photo-pipeline", namespace="photos", backup="nightly"}', values: 1x600}
      - {series: 'kube_cronjob_info{namespace="photos", cronjob="photo-backup", schedule="17 3 * * *"}', values: 1x60}
      - {series: 'kube_cronjob_created{namespace="photos", cronjob="photo-backup"}', values: 0x60}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="photos", cronjob="photo-backup"}', values: _x2 600x58}
      - {series: 'kube_cronjob_status_active{namespace="photos", cronjob="photo-backup"}', values: 0x1 1x11 0x46}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="photos", cronjob="photo-backup"}', values: _x36 10800x24}
    alert_rule_test:
      - {eval_time: 60m, alertname: PhotoBackupFails, exp_alerts: []}
      - eval_time: 120m
        alertname: PhotoBackupFails
        exp_alerts:
          - exp_labels: {namespace: photos, severity: warning}
            exp_annotations: &backup
              summary: "photos: The nightly backup has failed, or has not run"
              description: A loss would now take more than a day's changes with it. The alert also fires without kube-state-metrics.
              action: Run deploy/run-job -n photos backup, and read its errors. See whether the CronJob photo-backup is suspended.
      - {eval_time: 200m, alertname: PhotoBackupFails, exp_alerts: []}
  - name: the CronJob of a restored site stays suspended
    interval: 5m
    input_series:
      - *installation
      - {series: 'kube_cronjob_info{namespace="photos", cronjob="photo-backup", schedule="17 3 * * *"}', values: 1x600}
      - {series: 'kube_cronjob_created{namespace="photos", cronjob="photo-backup"}', values: 0x600}
      - {series: 'kube_cronjob_status_active{namespace="photos", cronjob="photo-backup"}', values: 0x600}
    alert_rule_test:
      - {eval_time: 47h, alertname: PhotoBackupFails, exp_alerts: []}
      - eval_time: 49h
        alertname: PhotoBackupFails
        exp_alerts:
          - {exp_labels: {namespace: photos, severity: warning}, exp_annotations: *backup}
  - name: without the series _created, the first backup fails, and one by hand succeeds
    interval: 5m
    input_series:
      - *installation
      - {series: 'kube_cronjob_info{namespace="photos", cronjob="photo-backup", schedule="17 3 * * *"}', values: 1x60}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="photos", cronjob="photo-backup"}', values: _x2 600x58}
      - {series: 'kube_cronjob_status_active{namespace="photos", cronjob="photo-backup"}', values: 0x1 1x11 0x46}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="photos", cronjob="photo-backup"}', values: _x36 10800x24}
    alert_rule_test:
      - {eval_time: 60m, alertname: PhotoBackupFails, exp_alerts: []}
      - eval_time: 120m
        alertname: PhotoBackupFails
        exp_alerts:
          - {exp_labels: {namespace: photos, severity: warning}, exp_annotations: *backup}
      - {eval_time: 200m, alertname: PhotoBackupFails, exp_alerts: []}
  - name: without the series _created, a backup succeeds, and the next one fails
    interval: 5m
    input_series:
      - *installation
      - {series: 'kube_cronjob_info{namespace="photos", cronjob="photo-backup", schedule="17 3 * * *"}', values: 1x60}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="photos", cronjob="photo-backup"}', values: 0x23 7200x36}
      - {series: 'kube_cronjob_status_active{namespace="photos", cronjob="photo-backup"}', values: 0x23 1x2 0x33}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="photos", cronjob="photo-backup"}', values: 300x60}
    alert_rule_test:
      - {eval_time: 110m, alertname: PhotoBackupFails, exp_alerts: []}
      - eval_time: 180m
        alertname: PhotoBackupFails
        exp_alerts:
          - {exp_labels: {namespace: photos, severity: warning}, exp_annotations: *backup}
  - name: without the series _created, the CronJob stays suspended
    interval: 5m
    input_series:
      - *installation
      - {series: 'kube_cronjob_info{namespace="photos", cronjob="photo-backup", schedule="17 3 * * *"}', values: 1x600}
      - {series: 'kube_cronjob_status_active{namespace="photos", cronjob="photo-backup"}', values: 0x600}
    alert_rule_test:
      - {eval_time: 47h, alertname: PhotoBackupFails, exp_alerts: []}
      - eval_time: 49h
        alertname: PhotoBackupFails
        exp_alerts:
          - {exp_labels: {namespace: photos, severity: warning}, exp_annotations: *backup}
  - name: nothing reports the CronJob, staging has none, and another team's has failed
    interval: 1m
    input_series:
      - *installation
      - {series: 'up{job="photo-pipeline", namespace="staging"}', values: 1x20}
      - {series: 'kube_cronjob_info{namespace="other", cronjob="photo-backup"}', values: 1x20}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="other", cronjob="photo-backup"}', values: 0x20}
    alert_rule_test:
      - eval_time: 20m
        alertname: PhotoBackupFails
        exp_alerts:
          - {exp_labels: {namespace: photos, severity: warning}, exp_annotations: *backup}
