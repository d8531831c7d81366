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
