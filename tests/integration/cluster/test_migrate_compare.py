"""`cairn migrate compare` between Debian's etcd and cairn. The tests make the same writes on both sides."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import subprocess
import types

import grpc
import pytest
from harness import Cluster, find_server
from harness.api import CHANNEL_OPTIONS
from harness.auth import PATIENCE_SECONDS, READ, READWRITE, Caller, add_user, password_of
from harness.cluster import free_port
from harness.tls import LOOPBACK, Authority

EQUAL, FAILED, USAGE, DIFFERENT = 0, 1, 2, 3


@pytest.fixture
def sides(server):
    """`source` calls etcd, and `target` calls cairn. Both are empty."""
    with contextlib.ExitStack() as stack:
        programs = (find_server("etcd"), server)
        clusters = [stack.enter_context(Cluster(program, 1, ["--bcrypt-cost=4"])) for program in programs]
        source, target = (stack.enter_context(Caller(cluster.endpoints[0])) for cluster in clusters)
        yield types.SimpleNamespace(source=source, target=target, both=(source, target), etcd=clusters[0])


@pytest.fixture
def compare(cli, sides):
    def run(*more, source=None, target=None, environment=None):
        command = [cli, "--timeout=30s", "--endpoints", target or sides.target.endpoint, "migrate", "compare"]
        command += ["--from", source or sides.source.endpoint, *more]
        variables = {**os.environ, **(environment or {})}
        return subprocess.run(
            command, capture_output=True, text=True, env=variables, timeout=3 * PATIENCE_SECONDS, check=False
        )

    return run


def differences(done):
    assert done.returncode == DIFFERENT, done
    return [(one["kind"], one.get("name"), one["text"]) for one in json.loads(done.stdout)["differences"]]


def put_all(caller, keys):
    for start in range(0, len(keys), 100):
        caller.KV.Txn(success=[{"request_put": {"key": key, "value": b"v"}} for key in keys[start : start + 100]])


def test_equal_clusters_are_equal_and_one_changed_key_among_many_is_found(sides, compare):
    assert compare().returncode == EQUAL
    for side in sides.both:
        put_all(side, [b"\0", b"\xff\xff", *(b"k%04d" % number for number in range(3000))])
        for lease in range(1, 151):
            side.Lease.LeaseGrant(ID=lease, TTL=600 + lease)
        side.KV.Put(key=b"leased", value=bytes(1_000_000), lease=7)
        add_user(side, "ann", (READ, b"a", b"b"), (READWRITE, b"c"))
    done = compare()
    assert done.returncode == EQUAL, done
    counts = "revision 33, keys 3003, leases 150, users 1, roles 1"
    assert done.stdout.splitlines() == [f"source: {counts}", f"target: {counts}", "The clusters are equal."]
    sides.source.KV.Put(key=b"k2345", value=b"a secret")
    sides.target.KV.Put(key=b"k2345", value=b"b secret")
    done = compare()
    assert (done.returncode, done.stdout.splitlines()[2]) == (DIFFERENT, "  key k2345: the values differ")
    assert "secret" not in done.stdout


def test_each_kind_of_difference_is_named(sides, compare):
    for side, ttl, permission in ((sides.source, 600, READ), (sides.target, 700, READWRITE)):
        side.Lease.LeaseGrant(ID=1, TTL=ttl)
        add_user(side, "ann", (permission, b"a"))
    sides.source.KV.Put(key=b"a", lease=1)
    sides.source.KV.Put(key=b"b")
    sides.source.KV.Put(key=b"b")
    sides.source.KV.Put(key=b"\xfe", lease=1)
    for key in (b"a", b"c", b"b"):
        sides.target.KV.Put(key=key)
    sides.target.Lease.LeaseGrant(ID=2, TTL=600)
    sides.source.Auth.UserRevokeRole(name="ann", role="ann")
    assert differences(compare("-o", "json")) == [
        ("key", "a", "lease 0000000000000001 in the source, none in the target"),
        ("key", "b", "create revision 3 in the source, 4 in the target; version 2 in the source, 1 in the target"),
        ("key", "c", "missing in the source"),
        ("key", {"base64": "/g=="}, "missing in the target, where its lease 0000000000000001 may have expired"),
        ("revision", None, "the source is at 5, and the target only at 4"),
        ("lease", "0000000000000001", "the source has a TTL of 600 s, and the target has a TTL of 700 s"),
        ("lease", "0000000000000002", "missing in the source"),
        ("user", "ann", 'the source has no role, and the target has the roles "ann"'),
        ("role", "ann", 'the source has read on "a", and the target has readwrite on "a"'),
    ]


def test_long_runs_of_missing_keys_are_counted_and_ten_are_named(sides, compare):
    for side, own in zip(sides.both, (b"b", b"d"), strict=True):
        for prefix in (b"a", own, b"e"):
            put_all(side, [prefix + b"%03d" % number for number in range(300)])
    done = compare("-o", "json")
    assert differences(done) == [("key", f"b{number:03}", "missing in the target") for number in range(10)]
    assert json.loads(done.stdout)["difference_count"] == 600
    assert "  and 590 more\n" in compare().stdout
    back = compare("-o", "json", source=sides.target.endpoint, target=sides.source.endpoint)
    assert differences(back) == [("key", f"b{number:03}", "missing in the source") for number in range(10)]
    assert json.loads(back.stdout)["difference_count"] == 600


@contextlib.contextmanager
def proxy(endpoint, before_call):
    """Passes unary calls on to `endpoint`, and runs `before_call` with the number of each call first."""
    numbers = itertools.count(1)

    class Forwarder(grpc.GenericRpcHandler):
        def service(self, details):
            def forward(request, context):
                before_call(next(numbers))
                try:
                    return channel.unary_unary(details.method)(request, timeout=PATIENCE_SECONDS)
                except grpc.RpcError as error:
                    return context.abort(error.code(), error.details())

            return grpc.unary_unary_rpc_method_handler(forward)

    with grpc.insecure_channel(endpoint, options=CHANNEL_OPTIONS) as channel:
        running = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [Forwarder()])
        port = running.add_insecure_port("127.0.0.1:0")
        running.start()
        try:
            yield f"127.0.0.1:{port}"
        finally:
            running.stop(0).wait()


@pytest.mark.parametrize(("side", "compacts"), [("source", False), ("source", True), ("target", False)])
def test_a_writer_that_was_not_stopped_is_noticed(sides, compare, side, compacts):
    for caller in sides.both:
        caller.KV.Put(key=b"a")
    writer = getattr(sides, side)

    def write_after_the_start(call):
        if call == 2:
            revision = writer.KV.Put(key=b"a").header.revision
            if compacts:
                writer.KV.Compact(revision=revision)

    with proxy(sides.source.endpoint, write_after_the_start) as source:
        ((kind, _, text),) = differences(compare("-o", "json", source=source))
    assert kind == "writer" and text.startswith(f"the {side} went from revision 2 to 3 during the comparison")


def test_both_sides_have_their_own_login(sides, compare):
    for side in sides.both:
        add_user(side, "root")
    sides.source.Auth.AuthEnable()
    done = compare()
    assert done.returncode == FAILED and "cannot read the source" in done.stderr and "--from-user" in done.stderr
    assert compare("--from-user=root").returncode == USAGE
    assert compare("--from-user=root:wrong").returncode == FAILED
    login = f"root:{password_of('root')}"
    only_source = [("auth", None, "authentication is on only in the source")]
    assert differences(compare("-o", "json", "--from-user", login)) == only_source
    sides.target.Auth.AuthEnable()
    done = compare("--from-user", login)
    assert done.returncode == FAILED and "cannot read the target" in done.stderr and " --user" in done.stderr
    done = compare("--from-user=root", "--user", login, environment={"CAIRN_FROM_PASSWORD": password_of("root")})
    assert done.returncode == EQUAL, done


def test_the_source_can_demand_a_certificate(sides, compare, tmp_path):
    authority = Authority(tmp_path / "ca")
    served, client = authority.issue("etcd", LOOPBACK), authority.issue("root")
    member, url = sides.etcd.members[0], f"https://127.0.0.1:{free_port()}"
    member.kill()
    member.set_flags(listen_client_urls=f"http://{member.endpoint},{url}", cert_file=served.cert, key_file=served.key)
    member.set_flags(trusted_ca_file=authority.cert, client_cert_auth="true")
    sides.etcd.start()
    files = [f"--from-cacert={authority.cert}", f"--from-cert={client.cert}", f"--from-key={client.key}"]
    done = compare(*files, source=url)
    assert done.returncode == EQUAL, done


def test_a_cluster_is_not_compared_with_itself(sides, compare):
    done = compare(source=sides.target.endpoint)
    assert done.returncode == USAGE and "both name cluster" in done.stderr


def test_an_absent_source_is_an_error(cli):
    absent = f"127.0.0.1:{free_port()}"
    command = [cli, "--timeout=200ms", "--endpoints", absent, "migrate", "compare", "--from", absent]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    assert done.returncode == FAILED and "cannot read the source" in done.stderr and "check --from" in done.stderr
