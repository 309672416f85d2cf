# Prometheus rules for the jobs whose name contains "cairn".
# A link leads to the --runbook-url of a member, which by default serves the page itself.
groups:
  - name: cairn
    rules:
      - alert: CairnClusterDown
        # A pod that is pending, evicted or deleted is no target, and has no series.
        expr: >-
          0 * sum by (job) (last_over_time(up{job=~".*cairn.*"}[1d]))
          unless sum by (job) (up{job=~".*cairn.*"} unless on (job, instance) etcd_server_is_learner{job=~".*cairn.*"} == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No voter of {{ $labels.job }} answers."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-lost-quorum'
      - alert: CairnMemberDown
        expr: up{job=~".*cairn.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} does not answer."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-dead-member'
      - alert: CairnNoLeader
        expr: etcd_server_has_leader{job=~".*cairn.*"} == 0 unless on (job, instance) etcd_server_is_learner{job=~".*cairn.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} knows no leader, so it takes no writes."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-lost-quorum'
      - alert: CairnOldData
        expr: cairn_state_age_seconds{job=~".*cairn.*"} > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} serves data that may be more than a minute old."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnPeerUnreachable
        expr: etcd_network_active_peers{job=~".*cairn.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} has no connection to member {{ $labels.Remote }}."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-dead-member'
      - alert: CairnLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*cairn.*"}[10m]) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} sees frequent elections."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnLateHeartbeats
        expr: rate(etcd_server_heartbeat_send_failures_total{job=~".*cairn.*"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} sends its heartbeats late."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnSlowSyncs
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*cairn.*"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} delays writes."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnSlowApplies
        expr: rate(etcd_server_slow_apply_total{job=~".*cairn.*"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} applies writes slowly."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnLoopBusy
        expr: sum without (state) (rate(cairn_loop_busy_seconds_total{job=~".*cairn.*"}[5m])) > 0.7
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The core loop of {{ $labels.instance }} is nearly full. Run cairn top."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/capacity.md#when-one-core-loop-is-the-limit'
      - alert: CairnChecksBehind
        expr: cairn_health_checks_behind_seconds{job=~".*cairn.*"} > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Health checks on {{ $labels.instance }} start {{ $value | humanizeDuration }} late. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/health-checks.md#check-many-instances'
      - alert: CairnSlowNetwork
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*cairn.*"}[5m])) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The network from {{ $labels.instance }} to member {{ $labels.To }} is slow."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnSlowRequests
        expr: histogram_quantile(0.99, rate(grpc_server_handling_seconds_bucket{job=~".*cairn.*", grpc_service="etcdserverpb.KV", grpc_type="unary"}[5m])) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} wait long for {{ $labels.grpc_method }}."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnFailedWrites
        expr: rate(etcd_server_proposals_failed_total{job=~".*cairn.*"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes through {{ $labels.instance }} fail."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#a-slow-cluster'
      - alert: CairnQuotaFilling
        expr: etcd_mvcc_db_total_size_in_bytes{job=~".*cairn.*"} / (etcd_server_quota_backend_bytes{job=~".*cairn.*"} > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} is near its quota."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#alarms-and-quota'
      - alert: CairnNoSpace
        expr: max by (job) (cairn_alarms{job=~".*cairn.*", alarm="NOSPACE"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses writes that need space."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#alarms-and-quota'
      - alert: CairnMemoryFilling
        expr: cairn_memory_used_bytes{job=~".*cairn.*"} / (cairn_memory_limit_bytes{job=~".*cairn.*"} > 0) > 0.75
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} is near its memory limit."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/operations.md#memory'
      - alert: CairnDiskFilling
        expr: cairn_disk_free_bytes{job=~".*cairn.*"} / cairn_disk_total_bytes{job=~".*cairn.*"} < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-full-disk'
      - alert: CairnDiskRefusesWrites
        expr: cairn_engine_refuses_writes{job=~".*cairn.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} cannot write its state."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-full-disk'
      - alert: CairnDirectoryDisplaced
        expr: cairn_data_directory_displaced{job=~".*cairn.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The data directory of {{ $labels.instance }} was moved, replaced or hidden. Run cairn doctor before you restart it."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-moved-or-hidden-directory'
      - alert: CairnDataFileLost
        expr: cairn_data_file_lost{job=~".*cairn.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A data file of {{ $labels.instance }} is missing or was replaced. Run cairn doctor before you restart it."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#deleted-files'
      - alert: CairnCorruptMember
        expr: max by (job) (cairn_alarms{job=~".*cairn.*", alarm="CORRUPT"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} has wrong data, and has not been rebuilt."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-corrupt-member'
      - alert: CairnStatesDiffer
        expr: max by (job) (cairn_states_disputed{job=~".*cairn.*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} disagree without a majority, and take no writes."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/recovery.md#a-corrupt-member'
      - alert: CairnBackupStopped
        expr: max by (job, backup) (cairn_backup_last_report_age_seconds{job=~".*cairn.*"}) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The continuous backup {{ $labels.backup }} has stopped."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/backups.md#when-the-backup-stops'
      - alert: CairnBackupCopyLate
        expr: max by (job, backup) (cairn_backup_copy_late{job=~".*cairn.*"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The repository {{ $labels.backup }} is damaged, or has got no new copy of the backup. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/backups.md#when-a-copy-is-late'
      - alert: CairnBackupMissing
        expr: max by (job) (cairn_backup_missing{job=~".*cairn.*"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} knows no continuous backup, and no snapshot of the last week."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/backups.md#one-snapshot'
      - alert: CairnCertificateExpires
        expr: cairn_tls_certificate_expiry_timestamp_seconds{job=~".*cairn.*"} - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.port }} certificate of {{ $labels.instance }} expires within 30 days."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/certificates.md#renewing'
      - alert: CairnAuthorityExpires
        expr: cairn_tls_authority_expiry_timestamp_seconds{job=~".*cairn.*"} - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The authority that the {{ $labels.port }} port of {{ $labels.instance }} trusts expires within 30 days."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/certificates.md#replacing-the-cas'
      - alert: CairnClientCertificateExpires
        expr: min by (job) (cairn_tls_client_certificate_expiry_timestamp_seconds{job=~".*cairn.*"}) - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of a client of {{ $labels.job }} expires within 30 days. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/certificates.md#renewing'
      - alert: CairnTokenExpires
        expr: max by (job) (cairn_auth_tokens_ending{job=~".*cairn.*"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A fixed token of {{ $labels.job }} expires soon. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/security.md#fixed-tokens'
      - alert: CairnCertificateUnusable
        expr: cairn_tls_reload_failed{job=~".*cairn.*"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} cannot use its new {{ $labels.port }} certificate."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/reference/security.md#a-members-own-check'
      - alert: CairnUserOverLimit
        expr: sum by (job) (rate(cairn_user_limit_calls_total{job=~".*cairn.*", effect!="reported"}[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} delays or refuses a user's calls. Run cairn top --sort over-limit."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/limits.md#limiting-a-user'
      - alert: CairnDataQuotaNearlyFull
        expr: max by (job) (cairn_data_quota_fullest_ratio{job=~".*cairn.*"}) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A quota on some data of {{ $labels.job }} is nearly full. Run cairn quota list."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/operation/limits.md#quotas'
      - alert: CairnServicesDegraded
        expr: max by (job) (cairn_registry_degraded_services{job=~".*cairn.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} offers failed instances, because a service has too few healthy ones."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/registry.md#when-an-instance-falls-silent'
      - alert: CairnServiceDown
        expr: max by (job, name) (cairn_troubles{job=~".*cairn.*", kind="service-down"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.name "A service" }} has lost all its instances. Run cairn events troubles.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/alerts.md#a-service-is-down'
      - alert: CairnServiceMostlyDown
        expr: max by (job, name) (cairn_troubles{job=~".*cairn.*", kind="service-mostly-down"}) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.name "A service" }} has lost most of its instances. Run cairn events troubles.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/alerts.md#a-service-is-down'
      - alert: CairnRolloutAborted
        expr: max by (job, name) (cairn_troubles{job=~".*cairn.*", kind="rollout-aborted"}) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'The guard has aborted the rollout of {{ or $labels.name "a configuration" }}. Run cairn events troubles.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/rollouts.md#how-the-guard-decides'
      - alert: CairnRolloutWaits
        expr: max by (job, name) (cairn_troubles{job=~".*cairn.*", kind="rollout-waiting"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The rollout of {{ or $labels.name "a configuration" }} cannot advance. Run cairn events troubles.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/rollouts.md#when-a-rollout-waits'
      - alert: CairnDraftWaits
        expr: max by (job, name) (cairn_troubles{job=~".*cairn.*", kind="draft-waiting"}) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: 'A draft of {{ or $labels.name "a configuration" }} waits for a review. Run cairn config draft waiting.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/alerts.md#a-draft-waits'
      - alert: CairnReceiverBehind
        expr: max by (job, receiver) (cairn_receiver_behind_seconds{job=~".*cairn.*"}) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The receiver {{ $labels.receiver }} lacks the events of the last {{ $value | humanizeDuration }}. Run cairn doctor.'
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/alerts.md#a-receiver-is-behind'
      - alert: CairnBridgeStopped
        expr: max by (job) (cairn_bridges{job=~".*cairn.*",state="stopped"}) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No bridge runs for a move into {{ $labels.job }}, so callers can get dead addresses."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/reference/bridge.md#when-the-bridge-stops-or-fails'
      - alert: CairnBridgeFailing
        expr: max by (job) (cairn_bridges{job=~".*cairn.*",state="failing"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The bridge of a move into {{ $labels.job }} cannot copy everything. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/reference/bridge.md#when-the-bridge-stops-or-fails'
      - alert: CairnProtectionOverridden
        expr: time() - max by (job) (cairn_config_last_emergency_timestamp_seconds{job=~".*cairn.*"} > 0) < 900
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Somebody has overridden a protection of {{ $labels.job }} in an emergency. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/protection.md#emergencies'
      - alert: CairnSecretKeyMissing
        expr: cairn_config_secret_keys_missing{job=~".*cairn.*"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks a key for secrets, and refuses their reads. Run cairn doctor."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/guides/secrets.md#setting-up'
      - alert: CairnReleaseRejected
        expr: sum by (job) (cairn_config_clients{job=~".*cairn.*", state="rejecting"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.job }} reject their configuration. Run cairn config list."
          runbook_url: '{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}docs/reference/configuration.md#rejected-releases'
  - name: cairn-runbooks
    rules:
      # One member that answers, or else one that has answered within a day.
      - record: cairn:runbooks
        expr: topk(1, max by (url) (2 * cairn_runbooks{job=~".*cairn.*"} or last_over_time(cairn_runbooks{job=~".*cairn.*"}[1d])))
