"""Members start from lines that were written for etcd."""

import queue
import re
import socket
import subprocess
import urllib.error
import urllib.request

import grpc
import pytest
from harness import Cluster, wait_until
from harness.cluster import free_port
from harness.namespaces import available

PATIENCE = 30
# The 113 flags of etcd 3.7.
ETCD_FLAGS = """
advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls
backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost
bootstrap-defrag-threshold-megabytes cert-file cipher-suites client-cert-allowed-hostname client-cert-auth
client-cert-file client-crl-file client-key-file compact-hash-check-time compaction-batch-limit
compaction-sleep-interval corrupt-check-time cors data-dir discovery discovery-cacert discovery-cert
discovery-dial-timeout discovery-endpoints discovery-fallback discovery-insecure-skip-tls-verify
discovery-insecure-transport discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
discovery-proxy discovery-request-timeout discovery-srv discovery-srv-name discovery-token discovery-user
distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate
distributed-tracing-service-name downgrade-check-time election-timeout enable-distributed-tracing enable-grpc-gateway
enable-log-rotation enable-pprof feature-gates force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time
grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls initial-cluster
initial-cluster-state initial-cluster-token initial-election-tick-advance key-file listen-client-http-urls
listen-client-urls listen-metrics-urls listen-peer-urls log-format log-level log-outputs log-rotation-config-json
logger max-concurrent-streams max-learners max-request-bytes max-snapshots max-txn-ops max-wals memory-mlock metrics
name peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth
peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification
peer-trusted-ca-file pre-vote quota-backend-bytes raft-read-timeout raft-write-timeout self-signed-cert-validity
snapshot-catchup-entries snapshot-count socket-reuse-address socket-reuse-port strict-reconfig-check tls-max-version
tls-min-version trusted-ca-file unsafe-no-fsync v2-deprecation wal-dir warning-apply-duration
warning-unary-request-duration watch-progress-notify-interval
"""


def get(port, path):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, ""


def test_every_flag_of_etcd_is_known(server):
    assert len(set(ETCD_FLAGS.split())) == 113
    for flag in ETCD_FLAGS.split():
        # No member starts, because the name is refused at the latest.
        ended = subprocess.run([server, f"--{flag}=1", "--name=a,b"], capture_output=True, text=True, check=False)
        assert ended.returncode == 2
        assert re.match(rf"cairnd: --({flag}|name): ", ended.stderr), ended.stderr


def test_the_flags_of_kubeadm_start_a_member_whose_probes_succeed(server):
    metrics, http = free_port(), free_port()
    flags = [
        "--feature-gates=InitialCorruptCheck=true",
        f"--listen-metrics-urls=http://127.0.0.1:{metrics}",
        f"--listen-client-http-urls=http://127.0.0.1:{http}",
        "--snapshot-count=10000",
        "--watch-progress-notify-interval=5s",
    ]
    with Cluster(server, members=1, flags=flags) as cluster:
        for probe in ("/livez", "/readyz", "/health?exclude=NOSPACE&serializable=true", "/version"):
            assert get(metrics, probe)[0] == 200, probe
        assert "\netcd_server_has_leader 1\n" in get(metrics, "/metrics")[1]
        assert get(http, "/v2/keys")[0] == 200
        for path in ("/v2/keys", "/kv/?keys", "/v1/kv/a", "/v1/registry/services"):
            assert get(metrics, path)[0] == 404, path
        line = "a setting of etcd changes nothing setting=--feature-gates reason="
        wait_until(lambda: cluster.members[0].log().count(line) == 1, PATIENCE, "one line about the gate")
        assert cluster.members[0].terminate() == 0


def test_larger_limits_take_cairns_largest_with_a_warning(server):
    flags = ["--max-request-bytes=33554432", "--max-txn-ops=1000000"]
    with Cluster(server, members=1, flags=flags) as cluster, cluster.connect(0) as client:
        cluster.members[0].await_log("(?i)warn.*so it is 10485760 setting=--max-request-bytes")
        cluster.members[0].await_log("(?i)warn.*so it is 100000 setting=--max-txn-ops")
        client.KV.Put(cluster.api.PutRequest(key=b"a", value=bytes(9 << 20)), timeout=PATIENCE)
    with Cluster(server, members=1, flags=["--max-request-bytes=10MiB", "--max-txn-ops=100000"]) as cluster:
        cluster.members[0].await_log("ready to serve")
        assert "outside cairn's range" not in cluster.members[0].log()


@pytest.mark.skipif(available() is not None, reason=str(available()))
def test_the_backlog_follows_somaxconn(server):
    with Cluster(server, members=1, start=False) as cluster:
        member = cluster.members[0]
        set_up = 'ip link set lo up && echo 20000 >/proc/sys/net/core/somaxconn && exec "$@"'
        member.command[:0] = ["unshare", "--net", "sh", "-c", set_up, "sh"]
        member.start()
        member.await_log("ready to serve")
        sockets = subprocess.check_output(["nsenter", f"--target={member.pid}", "--net", "ss", "-Hltn"], text=True)
        assert [line.split()[2] for line in sockets.splitlines()] == ["20000", "20000"]


def test_tls_settings_without_an_https_url_are_a_warning(server):
    flags = ["--cert-file=/no/such.crt", "--key-file=/no/such.key", "--client-cert-auth", "--tls-min-version=TLS1.1"]
    flags += ["--cipher-suites=TLS_ROT13", "--auth-token=simple", "--auth-token-ttl=0", "--bcrypt-cost=99"]
    with Cluster(server, members=1, flags=flags) as cluster:
        for line in ("TLS settings protect no port", "a setting is ignored setting=--bcrypt-cost"):
            wait_until(lambda line=line: line in cluster.members[0].log(), PATIENCE, line)


@pytest.mark.parametrize("abstract", [False, True])
def test_systemd_hears_of_readiness_and_of_the_stop(server, abstract):
    with (
        Cluster(server, members=1, start=False) as cluster,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd,
    ):
        member, name = cluster.members[0], f"{cluster.directory}/notify"
        systemd.bind("\0" * abstract + name)
        systemd.settimeout(PATIENCE)
        member.command = ["env", f"NOTIFY_SOCKET={'@' * abstract}{name}", *member.command]
        for _ in range(2):
            member.start()
            assert systemd.recv(100) == b"READY=1"
            with cluster.connect(0) as client:
                client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=PATIENCE)
            assert member.terminate() == 0
            assert systemd.recv(100) == b"STOPPING=1"


def test_the_log_can_go_to_standard_output(server):
    flags = ["--log-outputs=stdout", "--warning-unary-request-duration=1ns"]
    with Cluster(server, members=1, flags=flags, start=False) as cluster:
        member = cluster.members[0]
        member.command = ["sh", "-c", 'exec "$@" 2>/dev/null', "sh", *member.command]
        cluster.start()
        wait_until(lambda: "slow request method=/etcdserverpb.KV/Range" in member.log(), PATIENCE, "the log")


def test_a_connection_beyond_the_stream_limit_waits_and_the_log_says_why(server):
    with Cluster(server, members=1, flags=["--max-concurrent-streams=2"]) as cluster, cluster.connect(0) as client:
        requests = queue.SimpleQueue()
        watches = [client.Watch.Watch(iter(requests.get, None)) for _ in range(2)]
        try:
            wait_until(lambda: "--max-concurrent-streams" in cluster.members[0].log(), PATIENCE, "the warning")
            put = cluster.api.PutRequest(key=b"a")
            assert client.KV.Put.future(put, timeout=0.2).exception().code() == grpc.StatusCode.DEADLINE_EXCEEDED
            watches[0].cancel()
            client.KV.Put(put, timeout=PATIENCE)
        finally:
            for _ in watches:
                requests.put(None)


def test_a_put_succeeds_beside_more_than_ten_thousand_open_calls(server):
    with Cluster(server, members=1) as cluster, cluster.connect(0) as client:
        observe = client.channel.unary_stream("/v3electionpb.Election/Observe")
        calls = [observe(b"") for _ in range(10_100)]
        client.KV.Put(cluster.api.PutRequest(key=b"/leader"), timeout=PATIENCE)
        assert b"/leader" in next(calls[-1])
