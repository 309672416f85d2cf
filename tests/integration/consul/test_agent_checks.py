"""The kinds and options of the checks that the agent runs for Consul's clients."""

import concurrent.futures

import grpc
from harness import Cluster, wait_until
from harness.consul import WAIT_SECONDS
from harness.consul_agent import ConsulAgent, health_page
from harness.tls import Authority

SERVING = b"\x08\x01"


def test_tls_grpc_and_redirects(cli, server, tmp_path):
    identity = Authority(tmp_path / "ca").issue("service", ["service.test"])
    service = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
    health = {"Check": grpc.unary_unary_rpc_method_handler(lambda *_: SERVING)}
    service.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("grpc.health.v1.Health", health)])
    credentials = grpc.ssl_server_credentials([(identity.key.read_bytes(), identity.cert.read_bytes())])
    plain = f"127.0.0.1:{service.add_insecure_port('127.0.0.1:0')}"
    secure = f"127.0.0.1:{service.add_secure_port('127.0.0.1:0', credentials)}"
    service.start()
    with (
        Cluster(server, 1) as cluster,
        ConsulAgent(cli, cluster.endpoints) as agent,
        health_page() as page,
        health_page() as moved,
    ):
        moved.status, moved.location = 302, f"http://127.0.0.1:{page.server_port}/"
        checks = {
            "grpc": ({"GRPC": plain}, "passing"),
            "grpc-unverified": ({"GRPC": secure, "GRPCUseTLS": True, "TLSSkipVerify": True}, "passing"),
            "grpc-untrusted": ({"GRPC": secure, "GRPCUseTLS": True}, "critical"),
            "grpc-without-tls": ({"GRPC": secure}, "critical"),
            "tcp-unverified": ({"TCP": secure, "TCPUseTLS": True, "TLSSkipVerify": True}, "passing"),
            "tcp-untrusted": ({"TCP": secure, "TCPUseTLS": True}, "critical"),
            "redirected": (moved.check, "passing"),
            "not-redirected": (moved.check | {"DisableRedirects": True}, "critical"),
        }
        for name, (check, _) in checks.items():
            agent.api.register(name, Check=check | {"CheckID": name, "Interval": "1s"})

        def results():
            return {name: one["Status"] for name, one in agent.api.get("agent/checks").items() if one["Output"]}

        wait_until(lambda: len(results()) == len(checks), WAIT_SECONDS, "the first runs", every=0.1)
        assert results() == {name: status for name, (_, status) in checks.items()}
    service.stop(None)
