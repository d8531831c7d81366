# promtool test rules deploy/prometheus/rules_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: two of three members run, and one of them is cut off, lags and fills its disk and quota
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'up{job="holdfast", instance="n2"}', values: 1x30}
      - {series: 'up{job="holdfast", instance="n3"}', values: 1x9 0x20}
      - {series: 'up{job="other", instance="n3"}', values: 0x30}
      - {series: 'etcd_server_has_leader{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'etcd_server_has_leader{job="holdfast", instance="n2"}', values: 0x30}
      - {series: 'etcd_server_proposals_applied_total{job="holdfast", instance="n1"}', values: 0+5000x30}
      - {series: 'etcd_server_proposals_applied_total{job="holdfast", instance="n2"}', values: 7x30}
      - {series: 'etcd_network_active_peers{job="holdfast", instance="n1", Local="a", Remote="b"}', values: 1x30}
      - {series: 'etcd_network_active_peers{job="holdfast", instance="n1", Local="a", Remote="c"}', values: 0x30}
      - {series: 'holdfast_disk_full{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_disk_full{job="holdfast", instance="n2"}', values: 1x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n1"}', values: 99x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n1"}', values: 0x30} # none
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n2"}', values: 90x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n2"}', values: 100x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HoldfastNoLeader", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastPeerUnreachable", instance="n1"}', value: 1}
          - {labels: '{alertname="HoldfastDiskFull", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastMemberLags", instance="n2"}', value: 1}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastNoLeader", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastPeerUnreachable", instance="n1"}', value: 1}
          - {labels: '{alertname="HoldfastDiskFull", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastMemberLags", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastQuotaNear", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastMemberDown", instance="n3"}', value: 1}
          - {labels: '{alertname="HoldfastNoMajorityToSpare"}', value: 1}
  - name: one member has another lineage, and one keeps set-aside data
    interval: 1m
    input_series:
      - {series: 'holdfast_lineage_info{job="holdfast", instance="n1", lineage="a1"}', values: 1x30}
      - {series: 'holdfast_lineage_info{job="holdfast", instance="n2", lineage="b2"}', values: 1x30}
      - {series: 'holdfast_lineage_info{job="holdfast-joining", instance="n1", lineage="c3"}', values: 1x30}
      - {series: 'holdfast_lineage_info{job="holdfast-joining", instance="n2"}', values: 1x30}
      - {series: 'holdfast_condition{job="holdfast", instance="n1", code="other-lineage"}', values: 1x30}
      - {series: 'holdfast_condition{job="holdfast", instance="n2", code="other-lineage"}', values: 0x30}
      - {series: 'holdfast_condition{job="holdfast", instance="n2", code="peer-other-lineage"}', values: 1x30}
      - {series: 'holdfast_set_aside_bytes{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_set_aside_bytes{job="holdfast", instance="n2"}', values: 4096x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastLineagesDiffer"}', value: 1}
          - {labels: '{alertname="HoldfastNeedsOperator", instance="n1"}', value: 1}
          - {labels: '{alertname="HoldfastSetAsideData", instance="n2"}', value: 1}
  - name: one certificate expires, one renewal is broken, and one was copied slowly
    interval: 1m
    input_series:
      - {series: 'holdfast_condition{job="holdfast", instance="n1", code="certificate-expires"}', values: 1x30}
      - {series: 'holdfast_condition{job="holdfast", instance="n2", code="certificate-unusable"}', values: 1x30}
      - {series: 'holdfast_condition{job="holdfast", instance="n3", code="tls-reload-failed"}', values: 0x17 1x2 0x10}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastCertificateExpires", instance="n1"}', value: 1}
          - {labels: '{alertname="HoldfastCertificateBroken", instance="n2"}', value: 1}
  - name: only n1 can dial n2
    interval: 1m
    input_series:
      - {series: 'holdfast_peer_path{job="holdfast", instance="n1", To="b", path="outbound"}', values: 1x30}
      - {series: 'holdfast_peer_path{job="holdfast", instance="n1", To="c", path="direct"}', values: 1x30}
      - {series: 'holdfast_peer_path{job="holdfast", instance="n2", To="a", path="inbound"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastLinkNotDirect", instance="n2"}', value: 1}
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'up{job="holdfast", instance="n2"}', values: 1x30}
      - {series: 'up{job="holdfast", instance="n3"}', values: 1x30}
      - {series: 'up{job="holdfast-small", instance="n1"}', values: 1x30}
      - {series: 'etcd_server_has_leader{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'etcd_server_leader_changes_seen_total{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'etcd_server_proposals_applied_total{job="holdfast", instance="n1"}', values: 0+5000x30}
      - {series: 'holdfast_disk_write_under_way_seconds{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_wal_faulty_entries{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_wal_healed_total{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_scrub_damage_total{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_state_differs{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'os_fd_used{job="holdfast", instance="n1"}', values: 20x30}
      - {series: 'os_fd_limit{job="holdfast", instance="n1"}', values: 1000x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}
  - name: an etcd cluster in another job has problems
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="n1"}', values: 0x30}
      - {series: 'etcd_server_has_leader{job="etcd", instance="n1"}', values: 0x30}
      - {series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="n1"}', values: 0+1x30}
      - {series: 'etcd_server_proposals_failed_total{job="etcd", instance="n1"}', values: 0+60x30}
      - {series: 'os_fd_used{job="etcd", instance="n1"}', values: 900x30}
      - {series: 'os_fd_limit{job="etcd", instance="n1"}', values: 1000x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 25m, exp_samples: []}
  - name: leaders change, and the disk is slow, hangs and makes requests fail
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="holdfast", instance="n1"}', values: 0+1x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n1", le="0.032"}', values: 0x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n1", le="0.128"}', values: 0+60x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n1", le="+Inf"}', values: 0+60x30}
      # n2 is nearly idle, and has one slow sync in two minutes.
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n2", le="0.032"}', values: 0+2x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n2", le="0.128"}', values: 0+2.5x30}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="holdfast", instance="n2", le="+Inf"}', values: 0+2.5x30}
      - {series: 'holdfast_disk_write_under_way_seconds{job="holdfast", instance="n1"}', values: 0+60x30}
      - {series: 'holdfast_wal_faulty_entries{job="holdfast", instance="n1"}', values: 7x30}
      - {series: 'holdfast_wal_healed_total{job="holdfast", instance="n2"}', values: 7x30}
      - {series: 'holdfast_scrub_damage_total{job="holdfast", instance="n2"}', values: 0x30}
      - {series: 'holdfast_state_differs{job="holdfast", instance="n1"}', values: 1x30}
      - {series: 'etcd_server_proposals_failed_total{job="holdfast", instance="n1"}', values: 0+60x30}
      - {series: 'os_fd_used{job="holdfast", instance="n1"}', values: 900x30}
      - {series: 'os_fd_limit{job="holdfast", instance="n1"}', values: 1000x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="HoldfastLeaderChanges"}', value: 1}
          - {labels: '{alertname="HoldfastStatesDiffer"}', value: 1}
          - {labels: '{alertname="HoldfastDiskSlow"}', value: 1}
          - {labels: '{alertname="HoldfastDiskHangs"}', value: 1}
          - {labels: '{alertname="HoldfastLogDamaged"}', value: 1}
          - {labels: '{alertname="HoldfastDiskLosesData"}', value: 1}
          - {labels: '{alertname="HoldfastRequestsFail"}', value: 1}
          - {labels: '{alertname="HoldfastDescriptorsNearLimit"}', value: 1}
  - name: memory is enough for n1, one byte short for n2, full on n3, unlimited on n4, and nearly full without a quota on n5
    interval: 1m
    input_series:
      - {series: 'holdfast_memory_limit_bytes{job="holdfast", instance="n1"}', values: 4026531840x30}
      - {series: 'holdfast_memory_capacity_bytes{job="holdfast", instance="n1"}', values: 2147483648x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n1"}', values: 2147483648x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n1"}', values: 2000000000x30}
      - {series: 'holdfast_memory_full{job="holdfast", instance="n1"}', values: 0x30}
      - {series: 'holdfast_memory_limit_bytes{job="holdfast", instance="n2"}', values: 4026531839x30}
      - {series: 'holdfast_memory_capacity_bytes{job="holdfast", instance="n2"}', values: 2147483648x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n2"}', values: 2147483648x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n2"}', values: 1000x30}
      - {series: 'holdfast_memory_full{job="holdfast", instance="n2"}', values: 0x30}
      - {series: 'holdfast_memory_limit_bytes{job="holdfast", instance="n3"}', values: 1073741824x30}
      - {series: 'holdfast_memory_capacity_bytes{job="holdfast", instance="n3"}', values: 460175068x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n3"}', values: 2147483648x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n3"}', values: 460175068x30}
      - {series: 'holdfast_memory_full{job="holdfast", instance="n3"}', values: 1x30}
      - {series: 'holdfast_memory_limit_bytes{job="holdfast", instance="n4"}', values: 0x30}
      - {series: 'holdfast_memory_capacity_bytes{job="holdfast", instance="n4"}', values: 0x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n4"}', values: 2147483648x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n4"}', values: 1000x30}
      - {series: 'holdfast_memory_full{job="holdfast", instance="n4"}', values: 0x30}
      - {series: 'holdfast_memory_limit_bytes{job="holdfast", instance="n5"}', values: 1073741824x30}
      - {series: 'holdfast_memory_capacity_bytes{job="holdfast", instance="n5"}', values: 460175068x30}
      - {series: 'etcd_server_quota_backend_bytes{job="holdfast", instance="n5"}', values: 0x30}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="holdfast", instance="n5"}', values: 400000000x30}
      - {series: 'holdfast_memory_full{job="holdfast", instance="n5"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HoldfastQuotaNear", instance="n1"}', value: 1}
          - {labels: '{alertname="HoldfastMemoryLimitTooSmall", instance="n2"}', value: 1}
          - {labels: '{alertname="HoldfastMemoryLimitTooSmall", instance="n3"}', value: 1}
          - {labels: '{alertname="HoldfastMemoryNear", instance="n3"}', value: 1}
          - {labels: '{alertname="HoldfastMemoryFull", instance="n3"}', value: 1}
          - {labels: '{alertname="HoldfastMemoryNear", instance="n5"}', value: 1}
  - name: pods are scraped through their annotation, with a cluster in each namespace
    interval: 1m
    input_series:
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-gone", instance="a"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-gone", instance="b"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-gone", instance="c"}', values: 1x5 stale}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="all-gone", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="all-gone", instance="b"}', values: 1x5 stale}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="a"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="b"}', values: 1x30}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="a", Remote="a"}', values: 1x30}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="a", Remote="b"}', values: 1x30}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="a", Remote="c"}', values: 1x30}
      - {series: 'holdfast_lineage_info{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="one-pending", instance="a", lineage="11"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="a"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="b"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="c"}', values: 1x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="d"}', values: 1x5 stale}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="a", Remote="a"}', values: 1x30}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="a", Remote="b"}', values: 1x30}
      - {series: 'etcd_network_known_peers{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="a", Remote="c"}', values: 1x30}
      - {series: 'holdfast_lineage_info{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="shrunk", instance="a", lineage="6"}', values: 1x30}
      - {series: 'etcd_server_has_leader{job="kubernetes-pods", app_kubernetes_io_name="holdfast", namespace="no-leader", instance="a"}', values: 0x30}
      - {series: 'up{job="kubernetes-pods", app_kubernetes_io_name="etcd", namespace="shrunk", instance="e"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname, namespace, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="HoldfastNoMajorityToSpare", namespace="one-gone", severity="critical"}', value: 1}
          - {labels: '{alertname="HoldfastClusterDown", namespace="all-gone", severity="critical"}', value: 1}
          - {labels: '{alertname="HoldfastNoMajorityToSpare", namespace="one-pending", severity="critical"}', value: 1}
          - {labels: '{alertname="HoldfastNoLeader", namespace="no-leader", severity="critical"}', value: 1}
