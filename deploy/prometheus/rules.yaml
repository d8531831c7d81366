# Alerting rules for Holdfast. Scrape each cluster as a separate job whose name contains "holdfast":
#
#   scrape_configs:
#     - job_name: holdfast
#       static_configs: [{targets: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}]
#
# The rules also select pods with the label app.kubernetes.io/name=holdfast, in any job and as one cluster per namespace.
# Scrape every member: a member that is not a target counts as down.
#
# "critical" means that clients are affected, or will be after one more failure. docs/reference/metrics.md explains each metric.
#
# Each runbook_url names the alert's section in the manual that the Linux packages install. If you serve the site of
# "make manual", replace the text before "#" with the address of its page "Monitoring".
groups:
  - name: holdfast
    rules:
      - record: holdfast:member_up
        expr: up{job=~".*holdfast.*"} or up{app_kubernetes_io_name="holdfast"}

      # A deleted or pending pod is no target, so the targets don't give the cluster's size. If no member reports the
      # size, the largest number of targets in the last day stands in.
      - record: holdfast:cluster_size
        expr: max by (job, namespace) (count by (job, namespace, instance) (etcd_network_known_peers{job=~".*holdfast.*"} or etcd_network_known_peers{app_kubernetes_io_name="holdfast"})) or max_over_time(count by (job, namespace) (holdfast:member_up)[1d:1m])

      - alert: HoldfastClusterDown
        expr: holdfast:cluster_size unless on (job, namespace) holdfast:member_up == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastclusterdown
          summary: No member of {{ $labels.job }} is up
          description: Check the members' services or pods. If the cluster was deleted on purpose, silence this alert; it clears a day after the last target disappeared.

      - alert: HoldfastMemberDown
        expr: holdfast:member_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastmemberdown
          summary: Member {{ $labels.instance }} of {{ $labels.job }} is down
          description: Prometheus cannot scrape the member. The cluster stays available while a quorum is running. Check the member's service and log output.

      - alert: HoldfastNoMajorityToSpare
        expr: sum by (job, namespace) (holdfast:member_up) <= floor((holdfast:cluster_size > 2) / 2) + 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastnomajoritytospare
          summary: "{{ $labels.job }} cannot tolerate another member failure (members up: {{ $value }})"
          description: Start the members that are down, or replace them.

      - alert: HoldfastNoLeader
        expr: (etcd_server_has_leader{job=~".*holdfast.*"} or etcd_server_has_leader{app_kubernetes_io_name="holdfast"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastnoleader
          summary: Member {{ $labels.instance }} of {{ $labels.job }} has no leader
          description: Writes need a leader. If all members report this, the cluster has lost quorum; if only one member does, that member is partitioned from its peers.

      - alert: HoldfastLeaderChanges
        expr: max by (job, namespace) (increase(etcd_server_leader_changes_seen_total{job=~".*holdfast.*"}[15m]) or increase(etcd_server_leader_changes_seen_total{app_kubernetes_io_name="holdfast"}[15m])) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastleaderchanges
          summary: "{{ $labels.job }} had {{ $value | humanize }} leader changes in 15 minutes"
          description: Disks or the network are too slow for --election-timeout, or members are restarting.

      - alert: HoldfastPeerUnreachable
        expr: (etcd_network_active_peers{job=~".*holdfast.*"} or etcd_network_active_peers{app_kubernetes_io_name="holdfast"}) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastpeerunreachable
          summary: Member {{ $labels.instance }} of {{ $labels.job }} has no connection to member {{ $labels.Remote }}
          description: If the peer is running, check the network, firewalls and certificates between the two members.

      - alert: HoldfastLinkNotDirect
        expr: (holdfast_peer_path{job=~".*holdfast.*", path=~"inbound|relayed"} or holdfast_peer_path{app_kubernetes_io_name="holdfast", path=~"inbound|relayed"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastlinknotdirect
          summary: Member {{ $labels.instance }} of {{ $labels.job }} cannot dial member {{ $labels.To }}
          description: The members use a one-way or relayed link. holdfast status shows the error; check firewalls, DNS and the peer URLs.

      - alert: HoldfastMemberLags
        expr: max by (job, namespace) (etcd_server_proposals_applied_total{job=~".*holdfast.*"} or etcd_server_proposals_applied_total{app_kubernetes_io_name="holdfast"}) - on (job, namespace) group_right () (etcd_server_proposals_applied_total{job=~".*holdfast.*"} or etcd_server_proposals_applied_total{app_kubernetes_io_name="holdfast"}) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastmemberlags
          summary: Member {{ $labels.instance }} of {{ $labels.job }} is {{ $value | humanize }} entries behind
          description: The member returns stale data to serializable reads, and the failure of another member may stall writes until it has caught up.

      - alert: HoldfastDiskFull
        expr: (holdfast_disk_full{job=~".*holdfast.*"} or holdfast_disk_full{app_kubernetes_io_name="holdfast"}) == 1
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastdiskfull
          summary: The disk of member {{ $labels.instance }} of {{ $labels.job }} is full
          description: Writes continue while a quorum has disk space. Free disk space on this member.

      - alert: HoldfastStatesDiffer
        expr: (holdfast_state_differs{job=~".*holdfast.*"} or holdfast_state_differs{app_kubernetes_io_name="holdfast"}) == 1
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfaststatesdiffer
          summary: State hashes differ between members of {{ $labels.job }}
          description: No hash has a majority, so the cluster cannot repair itself. Faulty memory is a likely cause. Compare the data (etcdctl endpoint hashkv --cluster), remove the faulty member and add it again.

      - alert: HoldfastLineagesDiffer
        expr: count by (job, namespace) (count by (job, namespace, lineage) (holdfast_lineage_info{job=~".*holdfast.*", lineage!=""} or holdfast_lineage_info{app_kubernetes_io_name="holdfast", lineage!=""})) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastlineagesdiffer
          summary: Members of {{ $labels.job }} hold {{ $value }} different histories
          description: Some members were bootstrapped again on empty disks, restored, or started with --force-new-cluster. Do not delete any data; run holdfast status with all endpoints.

      - alert: HoldfastNeedsOperator
        expr: (holdfast_condition{job=~".*holdfast.*", code=~"other-lineage|history-conflict|superseded|swapped-disk|no-room-to-rejoin|data-dir-removed|alarm-.*"} or holdfast_condition{app_kubernetes_io_name="holdfast", code=~"other-lineage|history-conflict|superseded|swapped-disk|no-room-to-rejoin|data-dir-removed|alarm-.*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastneedsoperator
          summary: Member {{ $labels.instance }} of {{ $labels.job }} reports {{ $labels.code }}
          description: This condition doesn't clear by itself. holdfast status names the cause and the next step.

      - alert: HoldfastCertificateExpires
        expr: (holdfast_condition{job=~".*holdfast.*", code="certificate-expires"} or holdfast_condition{app_kubernetes_io_name="holdfast", code="certificate-expires"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastcertificateexpires
          summary: A certificate or CA of member {{ $labels.instance }} of {{ $labels.job }} expires soon
          description: holdfast status names the file and the date. Replace the file; no restart is needed.

      - alert: HoldfastCertificateBroken
        expr: (holdfast_condition{job=~".*holdfast.*", code=~"certificate-expired|certificate-unusable|tls-reload-failed"} or holdfast_condition{app_kubernetes_io_name="holdfast", code=~"certificate-expired|certificate-unusable|tls-reload-failed"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastcertificatebroken
          summary: Member {{ $labels.instance }} of {{ $labels.job }} reports {{ $labels.code }}
          description: Open connections continue, but new connections or a restart may fail. Restart no member; holdfast status names the file and the cause.

      - alert: HoldfastSetAsideData
        expr: (holdfast_set_aside_bytes{job=~".*holdfast.*"} or holdfast_set_aside_bytes{app_kubernetes_io_name="holdfast"}) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastsetasidedata
          summary: Member {{ $labels.instance }} of {{ $labels.job }} keeps {{ $value | humanize1024 }}B of set-aside data
          description: The data is from before a rejoin, reset, recovery or restore, or a revert of the WAL. Once you have verified that the cluster is missing no data, run holdfast set-aside delete DIR.

      - alert: HoldfastDiskHangs
        expr: (holdfast_disk_write_under_way_seconds{job=~".*holdfast.*"} or holdfast_disk_write_under_way_seconds{app_kubernetes_io_name="holdfast"}) > 10
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastdiskhangs
          summary: The disk of member {{ $labels.instance }} of {{ $labels.job }} has been stalled for {{ $value | humanizeDuration }}
          description: Check the kernel log. The member cannot persist entries until the disk responds.

      # holdfast status and doctor have the same rule. The p99 of an idle member is one sync, so five syncs must be slow.
      - alert: HoldfastDiskSlow
        expr: histogram_quantile(0.99, sum by (job, namespace, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*holdfast.*"}[5m]) or rate(etcd_disk_wal_fsync_duration_seconds_bucket{app_kubernetes_io_name="holdfast"}[5m]))) > 0.032 and sum by (job, namespace, instance) (increase(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*holdfast.*", le="+Inf"}[5m]) or increase(etcd_disk_wal_fsync_duration_seconds_bucket{app_kubernetes_io_name="holdfast", le="+Inf"}[5m])) - sum by (job, namespace, instance) (increase(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*holdfast.*", le="0.032"}[5m]) or increase(etcd_disk_wal_fsync_duration_seconds_bucket{app_kubernetes_io_name="holdfast", le="0.032"}[5m])) >= 5
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastdiskslow
          summary: The p99 WAL sync latency of member {{ $labels.instance }} of {{ $labels.job }} is {{ $value | humanizeDuration }}
          description: Another process is loading the disk, or the disk is too slow for a write-ahead log.

      - alert: HoldfastLogDamaged
        expr: (holdfast_wal_faulty_entries{job=~".*holdfast.*"} or holdfast_wal_faulty_entries{app_kubernetes_io_name="holdfast"}) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastlogdamaged
          summary: The WAL of member {{ $labels.instance }} of {{ $labels.job }} has {{ $value | humanize }} damaged entries
          description: The entries have not been repaired from peers yet. Check that the other members are running, and read this member's log output.

      - alert: HoldfastDiskLosesData
        expr: (holdfast_wal_healed_total{job=~".*holdfast.*"} or holdfast_wal_healed_total{app_kubernetes_io_name="holdfast"}) + (holdfast_scrub_damage_total{job=~".*holdfast.*"} or holdfast_scrub_damage_total{app_kubernetes_io_name="holdfast"}) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastdisklosesdata
          summary: The disk of member {{ $labels.instance }} of {{ $labels.job }} has corrupted data
          description: The member repairs the data from its peers or from its own memory. Check the disk's health, and replace the disk if corruption recurs. The alert clears when the member restarts.

      - alert: HoldfastQuotaNear
        expr: (etcd_mvcc_db_total_size_in_bytes{job=~".*holdfast.*"} or etcd_mvcc_db_total_size_in_bytes{app_kubernetes_io_name="holdfast"}) / ((etcd_server_quota_backend_bytes{job=~".*holdfast.*"} or etcd_server_quota_backend_bytes{app_kubernetes_io_name="holdfast"}) > 0) > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastquotanear
          summary: Member {{ $labels.instance }} of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its quota
          description: At 100 % writes are refused. Compact old versions, delete keys, or raise --quota-backend-bytes if the machine has the memory.

      - alert: HoldfastMemoryFull
        expr: (holdfast_memory_full{job=~".*holdfast.*"} or holdfast_memory_full{app_kubernetes_io_name="holdfast"}) == 1
        labels: {severity: critical}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastmemoryfull
          summary: Member {{ $labels.instance }} of {{ $labels.job }} refuses writes for lack of memory
          description: Delete keys and compact, or raise the memory limit. holdfast status names the members that lack memory.

      - alert: HoldfastMemoryNear
        expr: (etcd_mvcc_db_total_size_in_bytes{job=~".*holdfast.*"} or etcd_mvcc_db_total_size_in_bytes{app_kubernetes_io_name="holdfast"}) / ((holdfast_memory_capacity_bytes{job=~".*holdfast.*"} or holdfast_memory_capacity_bytes{app_kubernetes_io_name="holdfast"}) > 0) > 0.85 unless (holdfast_memory_capacity_bytes{job=~".*holdfast.*"} or holdfast_memory_capacity_bytes{app_kubernetes_io_name="holdfast"}) >= ((etcd_server_quota_backend_bytes{job=~".*holdfast.*"} or etcd_server_quota_backend_bytes{app_kubernetes_io_name="holdfast"}) > 0)
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastmemorynear
          summary: Member {{ $labels.instance }} of {{ $labels.job }} holds {{ $value | humanizePercentage }} of the data that its memory allows
          description: At 100 % the member refuses writes, and the kernel may kill it if the others have more memory. Compact, delete keys, or raise its memory limit.

      - alert: HoldfastMemoryLimitTooSmall
        expr: ((holdfast_memory_limit_bytes{job=~".*holdfast.*"} or holdfast_memory_limit_bytes{app_kubernetes_io_name="holdfast"}) > 0) < 1.75 * ((etcd_server_quota_backend_bytes{job=~".*holdfast.*"} or etcd_server_quota_backend_bytes{app_kubernetes_io_name="holdfast"}) > 0) + 256 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastmemorylimittoosmall
          summary: The memory limit of member {{ $labels.instance }} of {{ $labels.job }} is too small for its quota
          description: A member needs 1.75 × quota + 256 MiB. Raise the limit, or lower --quota-backend-bytes.

      - alert: HoldfastRequestsFail
        expr: sum by (job, namespace, instance) (rate(etcd_server_proposals_failed_total{job=~".*holdfast.*"}[5m]) or rate(etcd_server_proposals_failed_total{app_kubernetes_io_name="holdfast"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastrequestsfail
          summary: Writes through member {{ $labels.instance }} of {{ $labels.job }} fail or time out at {{ $value | humanize }} per second
          description: The cluster is intermittently without a leader, or is overloaded.

      - alert: HoldfastDescriptorsNearLimit
        expr: (os_fd_used{job=~".*holdfast.*"} or os_fd_used{app_kubernetes_io_name="holdfast"}) / (os_fd_limit{job=~".*holdfast.*"} or os_fd_limit{app_kubernetes_io_name="holdfast"}) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: file:///usr/share/doc/holdfast/docs/monitoring.md#holdfastdescriptorsnearlimit
          summary: Member {{ $labels.instance }} of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its file descriptors
          description: At the limit, new client connections are not accepted. Look for clients that don't close connections, or raise the limit (LimitNOFILE).
