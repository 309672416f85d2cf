"""Prometheus' own tool on the alert rules and on the dashboard's queries."""

import json
import pathlib
import subprocess

import yaml

HERE = pathlib.Path(__file__).resolve().parent
MONITORING = HERE.parents[1] / "deploy/helm/cairn/monitoring"
RULES = yaml.safe_load((MONITORING / "alerts.yaml").read_text())["groups"][0]["rules"]


def buckets(name, labels=""):
    """Returns a histogram whose observations are all below 1 ms, and one whose observations are all near a second."""
    quick, slow = (f'{name}_bucket{{{labels}le="{bound}"}}' for bound in ("0.001", "1"))
    rest = {slow: "0+60x30", f'{name}_bucket{{{labels}le="+Inf"}}': "0+60x30"}
    return {quick: "0+60x30"} | rest, {quick: "0x30"} | rest


def values(name, good, bad, **others):
    return {name: good} | others, {name: bad} | others


# For each alert: the series of a good half hour, and those of a bad one. There is one sample a minute.
CASES = {
    "CairnClusterDown": values("up", "1x30", "0x30"),
    "CairnMemberDown": values("up", "1x16 0 0 1x12", "0x30"),
    "CairnNoLeader": values("etcd_server_has_leader", "1x19 0 1x10", "0x30"),
    "CairnOldData": values("cairn_state_age_seconds", "0x17 70 130 0x11", "0+60x30"),
    "CairnPeerUnreachable": values("etcd_network_active_peers", "1x17 0 0 0 1x10", "0x30"),
    "CairnLeaderChanges": values("etcd_server_leader_changes_seen_total", "1x12 2 3x17", "0+1x30"),
    "CairnLateHeartbeats": values("etcd_server_heartbeat_send_failures_total", "0+1x30", "0+60x30"),
    "CairnSlowSyncs": buckets("etcd_disk_wal_fsync_duration_seconds"),
    "CairnSlowApplies": values("etcd_server_slow_apply_total", "0+1x30", "0+60x30"),
    "CairnLoopBusy": (
        {'cairn_loop_busy_seconds_total{state="running"}': "0+6x14 144+60x3 330+6x11"},  # a burst
        {f'cairn_loop_busy_seconds_total{{state="{state}"}}': "0+25x30" for state in ("running", "waiting")},
    ),
    "CairnChecksBehind": values("cairn_health_checks_behind_seconds", "1x18 30 1x11", "30x30"),
    "CairnSlowNetwork": buckets("etcd_network_peer_round_trip_time_seconds"),
    "CairnSlowRequests": buckets("grpc_server_handling_seconds", 'grpc_service="etcdserverpb.KV",grpc_type="unary",'),
    "CairnFailedWrites": values("etcd_server_proposals_failed_total", "0x10 500x20", "0+600x30"),
    "CairnQuotaFilling": (
        {"etcd_mvcc_db_total_size_in_bytes": "90x30", "etcd_server_quota_backend_bytes": "0x30"},  # no quota
        {"etcd_mvcc_db_total_size_in_bytes": "90x30", "etcd_server_quota_backend_bytes": "100x30"},
    ),
    "CairnNoSpace": values('cairn_alarms{alarm="NOSPACE"}', "0x30", "1x30"),
    "CairnMemoryFilling": values("cairn_memory_used_bytes", "70x30", "80x30", cairn_memory_limit_bytes="100x30"),
    "CairnDiskFilling": values("cairn_disk_free_bytes", "20x30", "5x30", cairn_disk_total_bytes="100x30"),
    "CairnDiskRefusesWrites": values("cairn_engine_refuses_writes", "0x30", "1x30"),
    "CairnDirectoryDisplaced": values("cairn_data_directory_displaced", "0x19 1 0x10", "1x30"),
    "CairnDataFileLost": values("cairn_data_file_lost", "0x19 1 0x10", "1x30"),
    "CairnCorruptMember": values('cairn_alarms{alarm="CORRUPT"}', "0x15 1x15", "1x30"),
    "CairnStatesDiffer": values("cairn_states_disputed", "0x30", "1x30"),
    "CairnBackupStopped": values("cairn_backup_last_report_age_seconds", "20x30", "0+60x30"),
    "CairnBackupCopyLate": values("cairn_backup_copy_late", "0x30", "1x30"),
    "CairnBackupMissing": values("cairn_backup_missing", "0x30", "1x30"),
    "CairnCertificateExpires": values("cairn_tls_certificate_expiry_timestamp_seconds", "2700000x30", "2500000x30"),
    "CairnAuthorityExpires": values("cairn_tls_authority_expiry_timestamp_seconds", "2700000x30", "2500000x30"),
    "CairnClientCertificateExpires": values(
        "cairn_tls_client_certificate_expiry_timestamp_seconds", "2700000x30", "2500000x30"
    ),
    "CairnTokenExpires": values("cairn_auth_tokens_ending", "0x30", "1x30"),
    "CairnCertificateUnusable": values("cairn_tls_reload_failed", "0x30", "1x30"),
    "CairnUserOverLimit": (
        {'cairn_user_limit_calls_total{effect="reported"}': "0+60x30"},
        {'cairn_user_limit_calls_total{effect="delayed"}': "0+60x30"},
    ),
    "CairnDataQuotaNearlyFull": values("cairn_data_quota_fullest_ratio", "0.7x30", "0.9x30"),
    "CairnServicesDegraded": values("cairn_registry_degraded_services", "0x30", "1x30"),
    "CairnServiceDown": values('cairn_troubles{kind="service-down",name="default/web"}', "0x19 1 0x10", "1x30"),
    "CairnServiceMostlyDown": values('cairn_troubles{kind="service-mostly-down"}', "0x18 1 1 0x10", "1x30"),
    "CairnRolloutAborted": values('cairn_troubles{kind="rollout-aborted",name="a/b/c"}', "0x30", "0x15 1x15"),
    "CairnRolloutWaits": values('cairn_troubles{kind="rollout-waiting",name="a/b/c"}', "0x16 1 1 0x12", "1x30"),
    "CairnDraftWaits": values('cairn_troubles{kind="draft-waiting",name="a/b/c"}', "0x14 1x15", "1x30"),
    "CairnReceiverBehind": values('cairn_receiver_behind_seconds{receiver="chat"}', "0x18 30 0x11", "0+60x30"),
    "CairnBridgeStopped": values('cairn_bridges{state="stopped"}', "0x19 1 0x10", "0x18 1x12"),
    "CairnBridgeFailing": values('cairn_bridges{state="failing"}', "0x19 1 0x10", "1x30"),
    "CairnProtectionOverridden": values("cairn_config_last_emergency_timestamp_seconds", "1x30", "0x15 900x15"),
    "CairnSecretKeyMissing": values("cairn_config_secret_keys_missing", "0x18 1 0x11", "1x30"),
    "CairnReleaseRejected": values('cairn_config_clients{state="rejecting"}', "0x18 3 0x11", "3x30"),
}


def promtool(folder, command, content):
    (folder / "input.yaml").write_text(yaml.safe_dump(content))
    done = subprocess.run(
        ["promtool", command, "rules", folder / "input.yaml"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


def rule_test(alert, series, job, fires):
    def labelled(name):
        metric, _, labels = name.removesuffix("}").partition("{")
        return f'{metric}{{job="{job}",instance="m1",{labels}}}'

    return {
        "name": f"{alert} in {job}",
        "input_series": [{"series": labelled(name), "values": samples} for name, samples in series.items()],
        "promql_expr_test": [{
            "expr": f'count(ALERTS{{alertname="{alert}", alertstate="firing"}})', "eval_time": "20m",
            "exp_samples": [{"labels": "{}", "value": 1}] if fires else [],
        }],
    }  # fmt: skip


def test_each_alert_fires_only_in_its_bad_case_and_only_for_cairn(tmp_path):
    assert list(CASES) == [rule["alert"] for rule in RULES]
    tests = []
    for alert, (good, bad) in CASES.items():
        tests += [
            rule_test(alert, good, "shop/cairn", False),
            rule_test(alert, bad, "shop/cairn", True),
            rule_test(alert, bad, "etcd", False),
        ]
    tests.append(rule_test("CairnClusterDown", {"up": "1x5 stale"}, "without/cairn-pods", True))
    observer = {"up": "1x30", "etcd_server_is_learner": "1x30", "etcd_server_has_leader": "0x30"}
    tests.append(rule_test("CairnClusterDown", observer, "only/cairn-observer", True))
    tests.append(rule_test("CairnNoLeader", observer, "only/cairn-observer", False))
    promtool(
        tmp_path,
        "test",
        {"rule_files": [str(MONITORING / "alerts.yaml")], "tests": [each | {"interval": "1m"} for each in tests]},
    )


def test_the_queries_of_the_dashboard_are_valid(tmp_path):
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    queries = [
        target["expr"].replace("$__rate_interval", "1m") for panel in panels for target in panel.get("targets", [])
    ]
    assert len(queries) > 20
    rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(queries)]
    promtool(tmp_path, "check", {"groups": [{"name": "dashboard", "rules": rules}]})
