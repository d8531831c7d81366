# promtool test rules deploy/prometheus/archive-rules_test.yaml
rule_files: [archive-rules.yaml]
evaluation_interval: 1m
tests:
  - name: one follower is healthy, one is down, and one lags after a gap
    interval: 1m
    input_series:
      - {series: 'up{job="backup-follower", instance="a"}', values: 1x30}
      - {series: 'up{job="backup-follower", instance="b"}', values: 0x30}
      - {series: 'holdfast_archive_lag_seconds{instance="a"}', values: 0.2x30}
      - {series: 'holdfast_archive_lag_seconds{instance="c"}', values: 0+60x30}
      - {series: 'holdfast_archive_last_break_timestamp_seconds{instance="a"}', values: 0x30}
      - {series: 'holdfast_archive_last_break_timestamp_seconds{instance="c"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastArchiveDown", instance="b"}', value: 1}
          - {labels: '{alertname="HoldfastArchiveLags", instance="c"}', value: 1}
          - {labels: '{alertname="HoldfastArchiveBreak", instance="c"}', value: 1}

  - name: a base doesn't fit, and a file is missing
    interval: 1m
    input_series:
      - {series: 'up{job="backup-follower", instance="a"}', values: 1x30}
      - {series: 'holdfast_archive_base_failed{instance="a"}', values: 1x5 0x25}
      - {series: 'holdfast_archive_base_failed{instance="b"}', values: 0x5 1x25}
      - {series: 'holdfast_archive_damaged_files{instance="a"}', values: 0x30}
      - {series: 'holdfast_archive_damaged_files{instance="c"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastArchiveBaseFailed", instance="b"}', value: 1}
          - {labels: '{alertname="HoldfastArchiveDamaged", instance="c"}', value: 1}

  # Most changes happen after 300 samples, at 90,000 s.
  - name: the window shrinks only by retention, or unexpectedly
    interval: 5m
    input_series:
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="new"}', values: _x300 NaN 90200x11}
      - {series: 'holdfast_archive_retention_seconds{instance="new"}', values: _x300 86400x12}
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="expiring"}', values: 0x299 3000x12}
      - {series: 'holdfast_archive_retention_seconds{instance="expiring"}', values: 86400x312}
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="lengthened"}', values: 0x299 3000x12}
      - {series: 'holdfast_archive_retention_seconds{instance="lengthened"}', values: 86400x300 864000x11}
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="shortened"}', values: 0x299 89000x12}
      - {series: 'holdfast_archive_retention_seconds{instance="shortened"}', values: 86400x299 360x12}
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="lost"}', values: 0x270 _x28 NaN 90000x12}
      - {series: 'holdfast_archive_retention_seconds{instance="lost"}', values: 86400x270 _x28 86400x13}
      - {series: 'holdfast_archive_oldest_restorable_timestamp_seconds{instance="lost-on-first-day"}', values: _x299 89000 90000 90000}
      - {series: 'holdfast_archive_retention_seconds{instance="lost-on-first-day"}', values: _x299 Inf Inf Inf}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname="HoldfastArchiveShrank", alertstate="firing"}[26h]))
        eval_time: 26h
        exp_samples:
          - {labels: '{instance="shortened"}', value: 1}
          - {labels: '{instance="lost"}', value: 1}
          - {labels: '{instance="lost-on-first-day"}', value: 1}
