"""The archives of deploy/release: their contents, their programs in a bare root, and arm64 beside amd64.

CAIRN_ARCHIVES names a folder with finished archives. Without it, the tests build them.
"""

import contextlib
import http.server
import os
import pathlib
import platform
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import threading

import pytest
from commands import SOURCE, run

sys.path.insert(0, str(SOURCE / "tests"))
from harness import wait_until
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.logins import Cairn, client_of, own_settings, set_up
from harness.secret_keys import new_key, write_keys
from harness.time_limit import untimed
from harness.tls import Authority, TlsCluster

SECONDS = 120
OWN_ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
PATIENT = ["--election-timeout=10000"]
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="this test needs root")


@pytest.fixture(scope="session")
def unpack():
    """Returns a function that gives the folder of an unpacked archive."""
    finished = os.environ.get("CAIRN_ARCHIVES")
    with tempfile.TemporaryDirectory() as temporary, own_settings(temporary):
        os.chmod(temporary, 0o755)
        archives = pathlib.Path(finished or f"{temporary}/dist")

        def folder_of(arch, kind=""):
            pattern, place = f"cairn-*-linux-{arch}{kind}.tar.gz", pathlib.Path(temporary, arch + kind)
            if not place.exists():
                if not any(archives.glob(pattern)):
                    with untimed():
                        run(SOURCE / "deploy/release", "--arch", arch, "--output", archives)
                (archive,) = archives.glob(pattern)
                assert f"{archive.name}: OK" in run("sha256sum", "--check", "SHA256SUMS", cwd=archives)
                place.mkdir()
                run("tar", "xf", archive, cwd=place)
            (folder,) = place.iterdir()
            return folder

        yield folder_of


@pytest.fixture
def archive(unpack):
    return unpack(OWN_ARCH)


def test_the_archive_has_static_programs_with_their_files_and_licences(archive):
    for name in ("cairnd", "cairn"):
        headers = run("readelf", "--program-headers", "--dynamic", archive / "bin" / name)
        assert "INTERP" not in headers and "NEEDED" not in headers and "Position-Independent" in headers
    assert run(archive / "bin/cairn", "--version") == archive.name.replace("-", " ", 1) + "\n"
    unit = (archive / "lib/systemd/system/cairnd.service").read_text()
    assert "/usr/local/bin/cairnd --config-file=/usr/local/etc/cairn/cairnd.yaml" in unit
    assert (archive / "share/cairn/cairnd.yaml").is_file() and not (archive / "etc").exists()
    monitoring = sorted(os.listdir(archive / "share/cairn/monitoring"))
    assert monitoring == ["alertmanager.yaml", "alerts.yaml", "dashboard.json"]
    assert (archive / "share/man/man1/cairn-config-set.1").is_file()

    documents = archive / "share/doc/cairn"
    listed = dict(line.split()[:2] for line in (documents / "LIBRARIES").read_text().splitlines()[2:])
    linked, only_headers = {"libc6-dev", "libssl-dev", "librocksdb-dev"}, {"nlohmann-json3-dev", "libspdlog-dev"}
    assert linked | only_headers | {"preact", "prometheus-cpp-dev"} <= listed.keys()
    assert all((documents / "licences" / name.lstrip("@").replace("/", "-")).stat().st_size for name in listed)
    assert (documents / "DO-NOT-PASS-ON").exists() == bool(re.match(r"0\.[78]", listed.get("libfyaml-dev", "")))


@needs_root
def test_the_archive_creates_the_users_of_its_units(archive, tmp_path):
    shutil.copytree(archive / "lib", tmp_path / "usr/local/lib")
    (tmp_path / "etc").mkdir()
    run("systemd-sysusers", f"--root={tmp_path}")
    users = {line.partition(":")[0] for line in (tmp_path / "etc/passwd").read_text().splitlines()}
    assert users == {"cairn", "cairn-agent", "cairn-backup", "cairn-bridge"}


def test_a_library_without_a_package_stops_the_release(tmp_path):
    sys.path.insert(0, str(SOURCE / "deploy/portable"))
    import licences

    with pytest.raises(licences.MissingLicenceError, match="its licence is unknown"):
        licences.Packages(pathlib.Path("/")).owner_of(tmp_path / "libunknown.a")


def test_the_second_archive_links_the_programs_again(unpack, archive):
    objects = unpack(OWN_ARCH, "-objects")
    run(objects / "relink")
    for name in ("cairnd", "cairn"):
        assert run(objects / name, "--version") == run(archive / "bin" / name, "--version")


def test_its_script_starts_a_cluster_without_root(archive):
    as_nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []
    with tempfile.TemporaryDirectory(suffix=" with a blank") as folder:
        os.chmod(folder, 0o777)
        offset = 1000 + free_port() % 9000
        command = [*as_nobody, archive / "bin/cairn-local-cluster", "--port-offset", str(offset)]
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as script:
            try:
                printed = ""
                while "etcdctl" not in printed and (line := script.stdout.readline()):
                    printed += line
                assert "A cluster of 3 runs" in printed
                examples = [line for line in printed.splitlines() if "export " in line or " greeting hello" in line]
                assert "revision 2" in run(*as_nobody, "bash", "-ec", "\n".join(examples), cwd=folder, HOME=folder)
            finally:
                script.send_signal(signal.SIGTERM)
        assert script.returncode == 0 and os.listdir(folder) == ["cairn-data"]


class BareRoot:
    """A root with busybox, the two programs, and settings that were made for other libraries."""

    def __init__(self, folder, archive):
        self.folder, self.enter = folder, ["unshare", f"--root={folder}"]
        for program in (archive / "bin/cairnd", archive / "bin/cairn", shutil.which("busybox")):
            self.add(f"/bin/{pathlib.Path(program).name}", pathlib.Path(program).read_bytes()).chmod(0o755)
        self.add("/dev/null", b"")
        self.add("/etc/hosts", b"127.0.0.1 localhost\n")
        self.add("/etc/passwd", b"operator:x:0:0::/:/bin/sh\n")
        self.add("/etc/nsswitch.conf", b"hosts: myhostname mdns4_minimal files\npasswd: sss systemd files\n")
        broken = b"config_diagnostics = 1\nopenssl_conf = init\n[init]\nalg_section = evp\n[evp]\nunknown = yes\n"
        self.add("/usr/lib/ssl/openssl.cnf", broken)

    def add(self, path, content):
        file = self.folder / str(path).lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return file

    def start(self, cluster, tracer=lambda name: []):
        """Copies the files of a cluster that has not started yet, and starts its members in the root."""
        shutil.copytree(cluster.directory, self.folder / str(cluster.directory).lstrip("/"))
        for member in cluster.members:
            member.command = [*tracer(member.name), *self.enter, *member.command]
        cluster.start()


@pytest.fixture
def root(archive, tmp_path):
    return BareRoot(tmp_path / "root", archive)


@needs_root
def test_a_secured_cluster_and_an_agent_run_in_a_bare_root(root, tmp_path):
    def tracer(name):
        return ["strace", "-DD", "-f", "--seccomp-bpf", "-e", "trace=open,openat", "-A", "-o", str(tmp_path / name)]

    keys = write_keys(tmp_path / "keys", new_key())
    root.add(keys, keys.read_bytes()).chmod(0o600)
    with TlsCluster("/bin/cairnd", flags=[*PATIENT, f"--secret-key-file={keys}"], start=False) as cluster:
        for member in cluster.members:
            member.command = [re.sub(r"(advertise.*|cluster=.*)", by_name, flag) for flag in member.command]
        root.start(cluster, tracer)
        endpoints = ",".join(f"https://localhost:{member.ports['client']}" for member in cluster.members)
        files = ["--cacert", cluster.trusted, "--cert", cluster.root.cert, "--key", cluster.root.key]
        cairn = Cairn(*tracer("cairn"), *root.enter, "/bin/cairn", "--endpoints", endpoints, *files, "--timeout", "60s")
        assert '"operator"' in cairn("-o", "json", "config", "set", "acme/prod/shop", "port", "80")
        set_up(cairn, "--closed", "--yes")
        cairn("config", "import", "acme/prod/shop", "-", "--format", "yaml", "--secret", "pass", stdin="pass: word")
        cairn("snapshot", "save", "/backup.db")
        cairn("cert", "init", "--dir", "/certs")
        assert "etcd_server_has_leader 1" in cluster.metrics_text(0)

        root.add("/template", b"{{port}} {{pass}}")
        entry = "config: acme/prod/shop, template: /template, target: /shop, reload: [/bin/busybox, cp, /shop, /loaded]"
        root.add("/agent.yaml", f"listen: none\nfiles: [{{{entry}}}]\n".encode())
        with subprocess.Popen([*cairn.command, "agent", "--config", "/agent.yaml"]) as agent:
            try:
                wait_until((root.folder / "loaded").exists, SECONDS, "the agent's reload")
            finally:
                agent.terminate()
        assert (root.folder / "shop").read_text() == "80 word"
    for name in ("cairn", "m0", "m1", "m2"):
        # The lines before this one are those of unshare.
        opened = [line for line in (tmp_path / name).read_text().splitlines() if "ENOENT" in line or "/etc/" in line]
        assert any("/etc/hosts" in line for line in opened)
        assert not [line for line in opened if re.search(r"libnss|ossl-modules|gconv|openssl\.cnf", line)]


def by_name(match):
    return match[0].replace("127.0.0.1", "localhost")


@contextlib.contextmanager
def https_server(identity):
    class Healthy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.cert, identity.key)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Healthy) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@needs_root
@pytest.mark.parametrize(
    "bundle",
    ["/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/certs/ca-certificates.crt"],
    ids=["RHEL", "SUSE", "Alpine"],
)
def test_the_authorities_of_other_distributions_are_trusted(root, tmp_path, monkeypatch, bundle):
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"):
        monkeypatch.delenv(name, raising=False)
    trusted, strange = Authority(tmp_path / "trusted"), Authority(tmp_path / "strange")
    root.add(bundle, trusted.cert.read_bytes())
    (root.folder / "usr/lib/ssl/certs").mkdir()  # OpenSSL's own folder may exist, and be empty.
    own, other = (authority.issue("web", ["127.0.0.1"]) for authority in (trusted, strange))
    with AuthCluster("/bin/cairnd", start=False) as cluster, https_server(own) as good, https_server(other) as bad:
        second_port = f"https://127.0.0.1:{free_port()}"
        member = cluster.members[0]
        urls = f"{member.flag('listen-client-urls')},{second_port}"
        member.set_flags(listen_client_urls=urls, cert_file="/web.crt", key_file="/web.key")
        root.add("/web.crt", own.cert.read_bytes())
        root.add("/web.key", own.key.read_bytes())
        root.start(cluster)
        check = {"id": "https", "interval_ms": 2000, "timeout_ms": 2000, "http": {"path": "/", "tls": True}}
        instance = {"service": "web", "address": "127.0.0.1", "checks": [check], "ttl_s": 600}
        ports = {"good": good, "bad": bad}
        cluster.root.Registry.Register(instances=[instance | {"id": n, "ports": [{"number": ports[n]}]} for n in ports])
        cairn = Cairn(*root.enter, "/bin/cairn", "--endpoints", second_port, "--timeout", "60s")

        def states():
            return {each["id"]: each["state"] for each in cairn.json("service", "discover", "web")["instances"]}

        wait_until(lambda: states() == {"good": "passing", "bad": "critical"}, SECONDS, "both checks", every=0.3)


def test_a_member_returns_memory_after_a_large_delete(archive):
    with AuthCluster(archive / "bin/cairnd") as cluster:

        def used_mib():
            status = pathlib.Path(f"/proc/{cluster.members[0].pid}/status").read_text()
            return int(re.search(r"RssAnon:\s+(\d+)", status)[1]) / 1024

        before = used_mib()
        for batch in range(400):  # Keys stay in memory, unlike their values.
            puts = [{"request_put": {"key": b"%03d/" % batch + os.urandom(8000)}} for _ in range(100)]
            cluster.root.KV.Txn(success=puts)
        grown = used_mib() - before
        for batch in range(400):
            revision = cluster.root.KV.DeleteRange(key=b"%03d/" % batch, range_end=b"%03d0" % batch).header.revision
        cluster.root.KV.Compact(revision=revision, physical=True)
        assert grown > 250
        wait_until(lambda: used_mib() - before < grown / 2, SECONDS, "the memory to return", every=1)


def test_the_programs_are_hardened_and_report_their_crashes(archive):
    programs = {"CAIRN_SERVER": str(archive / "bin/cairnd"), "CAIRN_CLI": str(archive / "bin/cairn")}
    pytest_command = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    run(*pytest_command, SOURCE / "tests/integration/cluster/test_crashes.py", **programs)


@pytest.mark.skipif(OWN_ARCH != "amd64", reason="this test emulates arm64 on amd64")
def test_arm64_and_amd64_members_agree_and_open_each_others_backups(unpack, archive, tmp_path):
    programs = {"amd64": [], "arm64": ["qemu-aarch64"]}

    def program(arch, name):
        return [*programs[arch], str(unpack(arch) / "bin" / name)]

    keys = f"--secret-key-file={write_keys(tmp_path / 'keys', new_key())}"
    with AuthCluster(archive / "bin/cairnd", members=3, flags=[*PATIENT, keys], start=False) as cluster:
        cluster.members[0].command[:1] = program("arm64", "cairnd")
        cluster.start()
        callers = [cluster.caller(member) for member in range(3)]
        for number, caller in enumerate(callers * 20):
            caller.KV.Put(key=bytes([number * 4, 255 - number]), value=os.urandom(number * 100))
            weighted = {"id": f"é{number}", "weight": number % 7 + 1, "zone": f"z{number % 3}", "ttl_s": 3600}
            caller.Registry.Register(instances=[{"service": "web", "address": "10.0.0.1", **weighted}])
        cairn = Cairn(*program("arm64", "cairn"), "--endpoints", cluster.endpoints[0], "--timeout", "60s")
        cairn("config", "import", "a/b/c", "-", "--format", "yaml", "--secret", "pass", stdin="pass: wörd\nn: 1.10")
        cairn("config", "set", "a/b/c", "n", "2", "--draft", "next")
        cairn("config", "rollout", "start", "a/b/c", "next", "--step", "37.5%")

        def answers(caller):
            revision = callers[1].KV.Range(key=b"a").header.revision
            stored = [(kv.key, kv.value) for kv in caller.KV.Range(key=b"\0", range_end=b"\0").kvs]
            selected = [caller.Config.GetConfig(namespace="a/b/c", client={"id": f"é{n}"}).release for n in range(100)]
            policies = ("PICK_POLICY_RING_HASH", "PICK_POLICY_MAGLEV")
            requests = [{"policy": policy, "key": f"é{n}"} for policy in policies for n in range(50)]
            picks = [caller.Registry.Pick(service="web", linearizable=True, **each).instance.id for each in requests]
            assert set(selected) == {1, 2} and len(set(picks)) > 10
            return caller.Maintenance.HashKV(revision=revision).hash, stored, selected, picks

        assert answers(callers[0]) == answers(callers[1]) == answers(callers[2])
        expected = answers(callers[0])[1]
        for arch, member in (("arm64", 0), ("amd64", 1)):
            endpoint = cluster.endpoints[member]
            run(*program(arch, "cairn"), "--endpoints", endpoint, "snapshot", "save", tmp_path / f"{arch}.db")
        # Each member's own hash also covers the registry, the configurations and the users.
        assert "differs" not in client_of(archive / "bin/cairn", cluster)("doctor", "--hash", code=None)
        assert not callers[1].Maintenance.Alarm().alarms

    for writer, reader in (("arm64", "amd64"), ("amd64", "arm64")):
        with AuthCluster(archive / "bin/cairnd", flags=[keys], start=False) as restored:
            (member,) = restored.members
            flags = [f"--{name}={member.flag(name)}" for name in ("name", "data-dir", "initial-cluster")]
            # The writer's program makes the data directory, so the reader opens its tables too.
            run(*program(writer, "cairn"), "snapshot", "restore", tmp_path / f"{reader}.db", *flags)
            member.command[:1] = program(reader, "cairnd")
            restored.start()
            assert [(kv.key, kv.value) for kv in restored.root.KV.Range(key=b"\0", range_end=b"\0").kvs] == expected
            assert restored.root.Config.GetConfig(namespace="a/b/c", keys=["pass"]).items[0].value == "wörd"
