# A patch, so that a cluster without the Prometheus operator needs no such kind of object.
- op: add
  path: /spec/groups/-
  value:
    name: photo-pipeline.backup
    rules:
      - alert: PhotoBackupFails
        # The latest scheduled Job has ended without success; or none has succeeded for 48 hours; or there are no metrics.
        # Some clusters drop all series named _created. There, the history of kube_cronjob_info gives the CronJob's age.
        expr: |
          group by (namespace) (up{job="photo-pipeline", backup="nightly"}) and on (namespace) (
            (max by (namespace) (kube_cronjob_status_last_schedule_time{cronjob="photo-backup"})
              unless max by (namespace) (kube_cronjob_status_last_successful_time{cronjob="photo-backup"})
                >= max by (namespace) (kube_cronjob_status_last_schedule_time{cronjob="photo-backup"})
              unless max by (namespace) (kube_cronjob_status_active{cronjob="photo-backup"}) > 0)
            or time() - max by (namespace) (kube_cronjob_status_last_successful_time{cronjob="photo-backup"}
              or kube_cronjob_created{cronjob="photo-backup"}) > 48 * 3600
            or (max by (namespace) (kube_cronjob_info{cronjob="photo-backup"})
              and on (namespace) kube_cronjob_info{cronjob="photo-backup"} offset 48h
              unless on (namespace) kube_cronjob_status_last_successful_time{cronjob="photo-backup"}
              unless on (namespace) kube_cronjob_created{cronjob="photo-backup"})
            or (group by (namespace) (up{job="photo-pipeline", backup="nightly"})
              unless on (namespace) kube_cronjob_info{cronjob="photo-backup"})
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}: The nightly backup has failed, or has not run"
          description: A loss would now take more than a day's changes with it. The alert also fires without kube-state-metrics.
          action: Run deploy/run-job -n {{ $labels.namespace }} backup, and read its errors. See whether the CronJob photo-backup is suspended.
