"""The console behind a client certificate, and on a member that is cut off."""

import contextlib
import socketserver
import threading

from browser import MEMBER_FLAGS, Console
from calls import Calls
from harness import Cluster, find_build_directory, find_server
from harness.peer_relay import PeerRelay, copy_both_ways
from harness.tls import TlsCluster, enable_auth, open_tls


@contextlib.contextmanager
def presenting(context, port):
    """Shows a certificate for the browser, because headless Chromium cannot choose one. Yields the endpoint."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), open_tls(port, context) as onward:
                copy_both_ways(self.request, onward, lambda _: None)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


def test_a_client_certificate_is_a_login(driver):
    with TlsCluster(find_server(None), 1, [*MEMBER_FLAGS, "--bcrypt-cost=4"]) as cluster:
        enable_auth(cluster.endpoints[0], cluster.credentials(), {"ann": b"team/"})
        ann = cluster.context(cluster.ca.issue("ann", usage="clientAuth"))
        with presenting(ann, cluster.members[0].ports["client"]) as endpoint:
            console = Console(driver, endpoint, str(find_build_directory() / "cairn"))
            console.open("keys", prefix="team/")
            console.expect("ann", within="nav")
            assert not console.texts("[aria-label='Log out']")
            console.act("New key", {"Key": "team/a", "Value": "1"})
            console.expect("Created")
            console.submit("New key", {"Key": "other/a"})
            console.expect("Refused", within="dialog")
            console.check_clean()


def test_a_member_that_is_cut_off_marks_its_data_as_old(driver):
    with (
        Cluster(find_server(None), flags=MEMBER_FLAGS, start=False) as cluster,
        contextlib.closing(PeerRelay(cluster)) as relay,
    ):
        cluster.start()
        lost = (cluster.leader() + 1) % 3
        calls = Calls(cluster.endpoints[cluster.leader()])
        calls.register({"service": "cart", "id": "a"}, {"service": "cart", "id": "b"})
        console = Console(driver, cluster.endpoints[lost], str(find_build_directory() / "cairn"))
        console.open("overview")
        console.expect("1 service healthy", "3 of 3 voting members answer")
        assert "no contact" not in console.text()

        relay.cut_off(cluster.members[lost])
        calls.register({"service": "cart", "id": "b", "state": "INSTANCE_STATE_CRITICAL"})
        console.expect("1 service healthy", "old, because the member has no contact with a quorum")
        console.open("service", service="cart")
        console.expect("quorum")
        relay.heal()
        console.open("overview")
        console.expect("cart (1 of 2)")
        console.expect_gone("no contact")
        console.check_clean()
