# Alerting rules for "holdfast backup --follow --listen-metrics HOST:2383" (docs/archive.md). Scrape the followers as
# the job "backup-follower", because rules.yaml takes each target of a job named after Holdfast for a member:
#
#   scrape_configs:
#     - job_name: backup-follower
#       static_configs: [{targets: [10.0.0.9:2383]}]
groups:
  - name: holdfast-archive
    rules:
      - alert: HoldfastArchiveDown
        expr: up{job="backup-follower"} == 0 or absent(up{job="backup-follower"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The continuous backup {{ $labels.instance }} is not running
          description: New writes are not backed up. Check the service holdfast-archive, its log and its disk.

      - alert: HoldfastArchiveLags
        expr: holdfast_archive_lag_seconds > 30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The continuous backup {{ $labels.instance }} is {{ $value | humanizeDuration }} behind
          description: A restore would lose the writes of that period. The follower's log has the reason.

      - alert: HoldfastArchiveBreak
        expr: time() - (holdfast_archive_last_break_timestamp_seconds > 0) < 3600
        labels: {severity: warning}
        annotations:
          summary: The continuous backup {{ $labels.instance }} has a gap or a new history
          description: Run holdfast archive list. Unless the cluster was restored on purpose, check that it has not lost its data.
