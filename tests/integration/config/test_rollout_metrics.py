"""The guard on metrics, with a Prometheus that misbehaves. tests/libraries has the days with a real one."""

import contextlib
import json
import ssl
import subprocess

import pytest
from harness import wait_until
from harness.auth import AuthCluster, add_user, grant, password_of
from harness.folders import Folder
from harness.logins import client_of
from harness.mock_prometheus import MockPrometheus, vector
from harness.tls import Authority

SECONDS = 60


@pytest.fixture(scope="module")
def prometheus():
    with MockPrometheus() as running:
        yield running


@pytest.fixture(scope="module")
def cluster(server, prometheus):
    with AuthCluster(server, flags=[f"--prometheus-url={prometheus.url}/prefix/"]) as running:
        yield running


class Shop:
    def __init__(self, cairn, path):
        self.cairn, self.namespace, self.file = cairn, f"{path.name}/prod/shop", path / "metrics.yaml"
        cairn("config", "set", self.namespace, "pool", "5")

    def roll_out(self, text, *options, code=0, cairn=None):
        self.file.write_bytes(text.encode())
        self.cairn("config", "set", self.namespace, "pool", "6", "--draft", "next")
        start = ("config", "rollout", "start", self.namespace, "next", "--step=100%", "--bake=1s")
        return (cairn or self.cairn)(*start, f"--metrics={self.file}", *options, code=code)

    def tries(self, query="up", **more):
        return self.roll_out(json.dumps({"errors": {"query": query, "max": 0.05}}), "--dry-run", **more)

    @contextlib.contextmanager
    def client(self):
        line = [*self.cairn.command, "config", "watch", self.namespace, "--id=web-1", "--report=applied"]
        with subprocess.Popen(line, stdout=subprocess.DEVNULL) as process:
            try:
                wait_until(lambda: "1 running" in self.cairn("config", "describe", self.namespace), SECONDS, "a client")
                yield
            finally:
                process.kill()

    def await_status(self, text):
        def status():
            return text in (shown := self.cairn("config", "rollout", "status", self.namespace)) and shown

        return wait_until(status, SECONDS, text, 0.2)


@pytest.fixture
def shop(cluster, cli, tmp_path):
    return Shop(client_of(cli, cluster), tmp_path)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("", "write the name of each metric"),
        ("query: up\nmax: 1", "write the name of each metric"),
        ("errors: {query: up}", "either max or min"),
        ("errors: {query: up, max: 1, min: 0}", "either max or min"),
        ("errors:\n  query: up\n  max: 5%", "metrics.yaml:3"),
        ("errors: {query: up, max: .nan}", "a plain number"),
        ("errors: {query: up, maximum: 1}", "maximum"),
        ("errors: {max: 1}", "query"),
        ("many errors: {query: up, max: 1}", "a name has"),
        ("".join(f"m{number}: {{query: up, max: 1}}\n" for number in range(6)), "at most 5"),
    ],
)
def test_a_wrong_file_names_its_mistake(shop, text, cause):
    assert cause in shop.roll_out(text, code=2)


def test_a_bad_value_aborts_and_a_good_one_completes(shop, prometheus):
    query = 'ratio{path="/a b&time=1+ü"}'
    prometheus.answers[query], prometheus.earlier[query] = vector(0.3), vector(0)
    text = f"\ufefferrors:\r\n  query: '{query}'\r\n  max: 0.05\r\n  for: 4s\r\n"
    with shop.client():
        assert "it is 0.3 already, which is above 0.05" in shop.roll_out(text)
        status = shop.await_status("errors was above 0.05 for 4s on release 2, lately 0.3; it was 0 before")
        assert "errors was 0.3, and may be at most 0.05; 0 before the rollout" in status
        prometheus.answers[query] = vector(0.01)
        assert "completed" in shop.roll_out(text, "--watch")
    assert shop.cairn.json("config", "rollout", "status", shop.namespace)["rollout"]["metrics"] == [
        {"name": "errors", "query": query, "max": 0.05, "for_s": 4, "value": 0.01, "before": 0, "beyond_s": 0}
    ]
    assert ("/prefix/api/v1/query", None, query) in prometheus.requests


def test_hostile_answers_get_a_cause_and_the_member_goes_on(shop, prometheus):
    def flood(handler):
        handler.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        for _ in range(10_000):
            handler.wfile.write(b"[" * 65536)

    prometheus.answers |= {
        "flood": flood,
        "moved": (302, ""),
        "junk": lambda handler: handler.wfile.write(b"\xff\x00\r\n\r\n"),
        "hangs": lambda _: prometheus.closed.wait(SECONDS),
    }
    assert "over 256 KiB" in shop.tries("flood", code=1)
    assert "matches nothing" in shop.tries("misspelt", code=1)
    assert "HTTP 302" in shop.tries("moved")
    assert "cannot ask Prometheus" in shop.tries("junk")
    with shop.client():
        assert "no answer within two seconds" in shop.roll_out("errors: {query: hangs, max: 1}")
        assert "waits for its metrics" in shop.await_status("errors has no value: cannot ask Prometheus")
        assert "completed" in shop.cairn("config", "rollout", "promote", shop.namespace)


def test_a_folder_is_refused_for_an_empty_answer_but_its_revert_is_not(shop, tmp_path):
    folder = Folder(shop.cairn, tmp_path / "git", tenant="git")
    rollout = {"bake": "1m", "metrics": {"errors": {"query": "absent", "max": 1}}}
    folder.declare_shop("pool: 1", rollout=rollout)
    folder.apply()
    folder.declare_shop("pool: 2", rollout=rollout)
    assert "matches nothing" in folder.apply("--dry-run", code=1)
    folder.apply("--no-rollout")
    folder.declare_shop("pool: 1", rollout=rollout)
    assert "The repair goes on without it" in folder.apply("--wait")
    assert folder.values() == {"pool": "1"}


def test_a_folder_says_that_a_running_rollout_keeps_its_metrics(shop, prometheus, tmp_path):
    folder = Folder(shop.cairn, tmp_path / "git", tenant="kept")
    prometheus.answers["up"] = vector(0)
    for values, limit, has_note in [
        ("pool: 1", 1, False),
        ("pool: 2", 1, False),
        ("pool: 2", 1, False),
        ("pool: 2", 2, True),
    ]:
        folder.declare_shop(values, rollout={"bake": "1h", "metrics": {"errors": {"query": "up", "max": limit}}})
        assert ("keeps the metrics" in folder.apply()) == has_note


def test_tls_a_rotating_login_rights_and_a_member_without_the_setting(server, cli, tmp_path):
    authority, stranger = Authority(tmp_path / "ca"), Authority(tmp_path / "other")
    identity = authority.issue("prometheus", ["127.0.0.1"])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(identity.cert, identity.key)
    trusted, login = tmp_path / "trusted", tmp_path / "login"
    files = [f"--prometheus-ca-file={trusted}", f"--prometheus-authorization-file={login}"]
    with (
        MockPrometheus(tls) as secure,
        AuthCluster(server, flags=[f"--prometheus-url={secure.url}", "--prometheus-tenant=a|b", *files]) as cluster,
    ):
        secure.answers["up"] = vector(0)
        shop = Shop(client_of(cli, cluster), tmp_path)
        trusted.write_bytes(stranger.cert.read_bytes())
        assert "--prometheus-authorization-file: No such file" in shop.tries()
        login.write_text("Bearer a\r\nX-Other: b")
        assert "must hold one line" in shop.tries()
        login.write_text("Bearer first\r\n")
        assert "TLS (check --prometheus-ca-file)" in shop.tries() and not secure.requests
        trusted.write_bytes(authority.cert.read_bytes())
        assert "warning" not in shop.tries()
        login.write_text("Bearer second")
        shop.roll_out("errors: {query: up, max: 1}")
        assert [each[1] for each in secure.requests[:2]] == ["Bearer first", "Bearer second"]
        assert secure.tenants == {"a|b"}
        shop.await_status("errors is 0")
        assert "prometheus-url" not in shop.cairn("doctor", code=None)
        shop.cairn("config", "rollout", "abort", shop.namespace)

        add_user(cluster.root, "ann")
        grant(cluster.root, "ann", "config draft", namespace=shop.namespace)
        grant(cluster.root, "ann", "config read", namespace=shop.namespace)
        cluster.enable()
        ann, shop.cairn = (
            shop.cairn.using(CAIRN_USER=name, CAIRN_PASSWORD=password_of(name)) for name in ("ann", "root")
        )
        assert "needs the right config rollout" in shop.tries("revenue", cairn=ann)
        assert "revenue" not in [each[2] for each in secure.requests]

        member = cluster.members[0]
        assert member.terminate() == 0
        member.command[:] = [word for word in member.command if not word.startswith("--prometheus")]
        member.start()
        assert "this member has no --prometheus-url" in shop.tries(code=1)
        assert "has no --prometheus-url, so they wait" in shop.cairn("doctor", code=None)


@pytest.mark.parametrize("url", ["prometheus:9090", "http://ann:sesame@prometheus", "http://prometheus/?key=sesame"])
def test_a_wrong_url_stops_the_start_and_is_not_quoted(server, tmp_path, url):
    line = [server, f"--data-dir={tmp_path}/data", f"--prometheus-url={url}"]
    ended = subprocess.run(line, capture_output=True, text=True, timeout=SECONDS, check=False)
    assert ended.returncode != 0 and "--prometheus-url" in ended.stderr and "sesame" not in ended.stderr


def test_a_stored_metric_is_tried_and_judges_a_rollout_by_hand(shop, prometheus):
    def config(*command, code=0):
        return shop.cairn("config", *command[0].split(), shop.namespace, *command[1:], code=code)

    prometheus.answers |= {"absent": vector(), "stored": vector(0.3)}
    prometheus.earlier["stored"] = vector(0)
    shop.file.write_text("errors: {query: absent, max: 0.05}")
    assert "the metric errors" in config("guard", f"--metrics={shop.file}", code=1)
    shop.file.write_text("errors: {query: stored, max: 0.05, for: 4s}")
    assert "it is 0.3 already" in config("guard", f"--metrics={shop.file}")
    config("set", "pool", "6", "--draft", "next")
    with shop.client():
        assert "errors was above 0.05 for 4s" in config("rollout start", "next", "--step=100%", "--watch", code=3)
