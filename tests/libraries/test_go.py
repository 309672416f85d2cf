"""The Go library, copied out of the checkout, against real members. go/driver makes the calls."""

import contextlib
import json
import re
import shutil
import subprocess

import logins
import pytest
import syncs
from google.protobuf import descriptor_pb2
from harness import Cluster, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster, grant, metric_total, password_of, revoke
from harness.time_limit import untimed
from harness.tls import ROOT_PASSWORD, TlsCluster, enable_auth
from projects import ENVIRONMENT, GO_LIBRARY, go_project, run

PATIENCE = 60
NANOSECONDS = 10**9


@pytest.fixture(scope="module")
def project():
    return go_project()


class Refused(Exception):
    """The library returned an error."""


class Driver:
    """One process of go/driver. `variables` are its CAIRN_* variables, and `options` override cairn.Options."""

    def __init__(self, project, variables, options, wrapper=()):
        self.process = subprocess.Popen(
            [*wrapper, project / "bin" / "driver", json.dumps(options)],
            env=ENVIRONMENT | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __call__(self, do, seconds=PATIENCE, **fields):
        print(json.dumps({"do": do, "seconds": seconds, **fields}), file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        if answer["Error"]:
            raise Refused(answer["Error"])
        return answer["Value"]

    def register(self, service, name, port=80, **fields):
        instance = {"service": service, "id": name, "address": "127.0.0.1", "ports": [{"number": port}], "ttl_s": 300}
        self("register", instance=instance | fields)

    def discover(self, service, **query):
        return by_id(self("discover", query={"service": service, **query}))

    def wait_for_ids(self, service, ids):
        wait_until(lambda: list(by_id(self("seen", name=service)["Value"])) == ids, PATIENCE, f"instances {ids}")

    def wait_for_values(self, namespace, values):
        wanted = {"Values": values, "Cached": False}.items()
        wait_until(lambda: wanted <= self("seen", name=namespace)["Value"].items(), PATIENCE, f"values {values}")

    def wait_for_calls(self, target, counts):
        wait_until(lambda: self("call", name=target) == counts, PATIENCE, f"{target} to reach {counts}")

    def wait_for_problem(self, pattern):
        wait_until(lambda: re.search(pattern, self("problems")), PATIENCE, f"the problem {pattern!r}")

    def wait_for_refusal(self, text, do, **fields):
        def is_refused():
            try:
                self(do, **fields)
            except Refused as error:
                return text in str(error)
            return False

        wait_until(is_refused, PATIENCE, f"the refusal {text!r}")

    def kill(self):
        self.process.kill()
        self.process.communicate()


def by_id(service):
    return {instance["id"]: instance for instance in service["Instances"] or []}


@pytest.fixture
def start(project):
    with contextlib.ExitStack() as stack:

        def start_driver(variables, **options):
            driver = Driver(project, variables, options)
            stack.callback(driver.kill)
            return driver

        yield start_driver


def variables_of(cluster, identity=None, **more):
    variables = {"ENDPOINTS": ",".join(cluster.endpoints), **more}
    if identity:
        variables |= {"CACERT": cluster.trusted, "CERT": identity.cert, "KEY": identity.key}
    return {f"CAIRN_{name}": str(value) for name, value in variables.items()}


@pytest.fixture
def operate(cli):
    """Runs the command line as root."""

    def run_command(cluster, *arguments, **options):
        variables = variables_of(cluster, cluster.root if isinstance(cluster, TlsCluster) else None)
        if isinstance(cluster, AuthCluster):
            variables["CAIRN_USER"] = f"root:{password_of('root')}"
        return run([cli, f"--timeout={PATIENCE}s", *arguments], variables, **options)

    return run_command


@pytest.fixture
def wait_for_report(operate):
    def wait(cluster, namespace, *wanted):
        def reports():
            clients = json.loads(operate(cluster, "-o", "json", "config", "clients", namespace))["clients"]
            return [(client["release"], client.get("state"), client.get("reason", "")) for client in clients]

        wait_until(lambda: reports() == [wanted], PATIENCE, f"the report {wanted}", every=0.25)

    return wait


@pytest.fixture(scope="module")
def plain(server):
    with Cluster(server, members=1) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def secure(server):
    """TLS and logins are on. The certificate `nobody` opens a connection, but names no user."""
    with TlsCluster(server) as cluster:
        enable_auth(cluster.endpoints[0], cluster.credentials())
        cluster.nobody = cluster.ca.issue("nobody")
        yield cluster


# --- The module ---


@pytest.mark.parametrize("name", ["registry", "config"])
def test_the_generated_code_matches_the_proto_file(name, tmp_path):
    run(["protoc", "-I", SOURCE_ROOT, f"--descriptor_set_out={tmp_path}/set", f"proto/cairn/v1/{name}.proto"])
    [wanted] = descriptor_pb2.FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file
    literal = re.search(r"_rawDesc = \[\]byte\{(.*?)\}", (GO_LIBRARY / f"api/v1/{name}.pb.go").read_text(), re.DOTALL)[
        1
    ]
    embedded = descriptor_pb2.FileDescriptorProto.FromString(bytes.fromhex(re.sub("0x|,", "", literal)))
    stubs = re.findall(r'_FullMethodName += "(.*)"', (GO_LIBRARY / f"api/v1/{name}_grpc.pb.go").read_text())
    methods = [f"/cairn.v1.{service.name}/{method.name}" for service in wanted.service for method in service.method]
    assert (embedded, stubs) == (wanted, methods), "run client/go/generate.sh"


def test_gofmt_and_go_vet_find_nothing(project):
    assert run(["gofmt", "-l", project]) == ""
    with untimed():
        run(["nice", "go", "vet", "-mod=readonly", "./...", "cairn.dev/..."], cwd=project)


def test_etcds_client_works_in_the_same_program(plain, operate, start):
    operate(plain, "put", "color", "blue")
    assert start(variables_of(plain))("count-keys", name="color") == 1


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"Endpoints": ["ftp://127.0.0.1:1"]}, "write HOST:PORT"),
        ({"Endpoints": ["127.0.0.1:port"]}, "write HOST:PORT"),
        ({"Endpoints": ["http://ann:secret@127.0.0.1:1"]}, "^cairn: an endpoint cannot hold a login: write HOST:PORT$"),
        ({"User": "ann"}, "needs a password"),
        ({"User": "ann", "Password": "a", "Token": "b"}, "only one of"),
        ({"Token": "two words"}, "has spaces"),
        ({"TokenFile": "missing"}, "cannot read the token"),
        ({"CertFile": "alone"}, "needs both"),
        ({"CAFile": __file__}, "holds no certificate"),
    ],
)
def test_bad_options_are_refused(plain, start, options, text):
    with pytest.raises(Refused, match=text):
        start(variables_of(plain), **options).discover("web")


# --- Services and configurations ---


def test_an_instance_is_kept_until_it_is_closed(plain, operate, start):
    go = start(variables_of(plain))
    with pytest.raises(Refused, match="InvalidArgument"):
        go.register("", "a")
    go("watch", query={"service": "kept"})
    go.register("kept", "a", ttl_s=2)
    go.register("kept", "b")
    go.register("kept", "c")
    go.wait_for_ids("kept", ["a", "b", "c"])

    operate(plain, "service", "deregister", "kept", "a")
    wait_until(lambda: "a" in go.discover("kept"), PATIENCE, "a new registration")
    go("fail", name="b")
    go("deregister", name="c")
    go.wait_for_ids("kept", ["a"])
    assert go.discover("kept", withUnhealthy=True)["b"]["note"] == "disk full"

    go("close")
    assert start(variables_of(plain)).discover("kept", withUnhealthy=True) == {}
    wait_until(lambda: "client is closed" in go("seen", name="kept")["Error"], PATIENCE, "the end of the watch")


def test_picks_follow_health_priority_and_weight(plain, start):
    go = start(variables_of(plain))
    go.register("picked", "light", priority=1)
    go.register("picked", "heavy", priority=1, weight=3)
    go.register("picked", "spare", priority=2)
    go.register("picked", "last", weight=0)
    go.register("picked", "starting", state=1)

    def pick(*avoid):
        return go("pick", query={"service": "picked", "withUnhealthy": True}, avoid=avoid)

    assert pick() == pytest.approx({"light": 2500, "heavy": 7500}, abs=400)  # nine standard deviations
    assert list(pick("light", "heavy")) == ["spare"]
    assert list(pick("light", "heavy", "spare")) == ["last"]
    with pytest.raises(Refused, match="no healthy instance"):
        pick("light", "heavy", "spare", "last")


def test_states_of_several_parts_arrive_whole(plain, operate, start):
    go = start(variables_of(plain))
    tags = [f"{number:01000}" for number in range(60)]
    for number in range(20):
        go.register("large", f"i{number}", tags=tags)
    assert len(by_id(go("watch", query={"service": "large"}))) == 20

    values = {f"k{number}": str(number) * 120_000 for number in range(10)}
    for key, value in values.items():
        operate(plain, "config", "set", "acme/prod/large", key, value)
    assert go("follow", config={"namespace": "acme/prod/large"})["Values"] == values


def test_a_program_that_exits_after_a_rejection_still_reports_it(plain, operate, start):
    go = start(variables_of(plain))
    go("follow", config={"namespace": "acme/prod/fatal", "id": "me"})
    operate(plain, "config", "set", "acme/prod/fatal", "reject", "fatal")
    wait_until(lambda: "client is closed" in go("seen", name="acme/prod/fatal")["Error"], PATIENCE, "the end")
    assert metric_total(plain.members[0], "cairn_config_rejections_total") == 1


def test_the_resolver_follows_the_instances(plain, start):
    go = start(variables_of(plain))
    go.wait_for_refusal("no healthy instance", "call", name="cairn:///echo")
    go.register("echo", "a", go("serve", name="a"))
    go.register("echo", "b", go("serve", name="b"), tags=["blue"])
    go.register("echo", "spare", go("serve", name="spare"), priority=1)
    ports = [{"name": "http", "number": 1}, {"name": "grpc", "number": go("serve", name="other")}]
    go.register("echo", "other", namespace="shop", ports=ports)
    go.wait_for_calls("cairn:///echo", {"a": 10, "b": 10})
    go.wait_for_calls("cairn:///echo?tag=blue", {"b": 20})
    go.wait_for_calls("cairn:///echo?namespace=shop&port=grpc", {"other": 20})

    go("fail", name="a")
    go("deregister", name="b")
    go.wait_for_calls("cairn:///echo", {"spare": 20})
    go.wait_for_refusal("no healthy instance", "call", name="cairn:///echo?tag=blue")
    for target in ("cairn://echo", "cairn:///echo?color=blue"):
        with pytest.raises(Refused, match="cairn: (target|parameter)"):
            go("call", name=target)


def test_the_resolver_keeps_the_service_config_of_the_application(plain, start):
    go = start(variables_of(plain))
    retries = {"maxAttempts": 4, "initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1}
    methods = [{"name": [{}], "retryPolicy": {**retries, "retryableStatusCodes": ["UNAVAILABLE"]}}]
    go.register("flaky", "a", go("serve", name="a", failures=3))
    with pytest.raises(Refused, match="not yet"):
        go("call", name="cairn:///flaky")
    assert go("call", name="cairn:///flaky", serviceConfig=json.dumps({"methodConfig": methods})) == {"a": 20}

    for name in "ab":
        go.register("both", name, go("serve", name=name))
    first_only = json.dumps({"loadBalancingConfig": [{"pick_first": {}}]})
    assert list(go("call", name="cairn:///both", serviceConfig=first_only).values()) == [20]
    with_retries = {"name": "cairn:///both", "serviceConfig": json.dumps({"methodConfig": methods})}
    wait_until(lambda: go("call", **with_retries) == {"a": 10, "b": 10}, PATIENCE, "round robin")
    with pytest.raises(Refused, match="service config is not valid"):
        go("call", name="cairn:///both", serviceConfig="[")


def test_local_copies_serve_while_the_cluster_is_away(server, operate, start, tmp_path):
    config = {"namespace": "acme/prod/shop", "id": "me"}
    copy = {"Values": {"color": "blue"}, "Release": 1, "Cached": True}
    with Cluster(server, members=1) as cluster:
        variables, cache = variables_of(cluster), str(tmp_path / "cache")
        operate(cluster, "config", "set", "acme/prod/shop", "color", "blue")
        first = start(variables, CacheDir=cache)
        operate(cluster, "service", "register", "web", f"127.0.0.1:{first('serve', name='a')}", "--id=a")
        first("watch", query={"service": "web"})
        first("follow", config=config)
        wait_until(lambda: len(list(tmp_path.glob("cache/*.json"))) == 2, PATIENCE, "both copies")
        assert {path.stat().st_mode & 0o777 for path in tmp_path.glob("cache/*.json")} == {0o600}

        operate(cluster, "config", "set", "acme/prod/shop", "reject", "too loud")
        assert start(variables, CacheDir=cache)("follow", config=config) == copy
        with pytest.raises(Refused, match="release 2 was rejected: too loud"):
            start(variables)("follow", config=config)

        cluster.members[0].kill()
        go = start(variables, CacheDir=cache, Timeout=NANOSECONDS)
        assert go("follow", config=config) == copy
        service = go("watch", seconds=0.1, query={"service": "web"})
        assert (list(by_id(service)), service["Cached"]) == (["a"], True)
        assert go("call", name="cairn:///web") == {"a": 20}
        with pytest.raises(Refused, match="deadline exceeded"):
            go("watch", seconds=0.1, query={"service": "web", "zone": "north"})

        next(tmp_path.glob("cache/config-*")).write_text('{"items": [')
        with pytest.raises(Refused, match="deadline exceeded"):
            go("follow", seconds=0.1, config=config)
        go.wait_for_problem("cannot read the local copy")

        cluster.start()
        operate(cluster, "config", "remove", "acme/prod/shop", "reject", "--yes")
        go.wait_for_values("acme/prod/shop", {"color": "blue"})
        wait_until(lambda: not go("seen", name="web")["Value"]["Cached"], PATIENCE, "the cluster's list")


def test_a_local_copy_is_replaced_durably(project, plain, tmp_path):
    trace = tmp_path / "trace"
    go = Driver(project, variables_of(plain), {"CacheDir": str(tmp_path)}, syncs.traced(trace))
    try:
        go("watch", query={"service": "durable"})
        wait_until(lambda: syncs.is_replaced_durably(trace, tmp_path), PATIENCE, "the sync of the directory")
    finally:
        go.kill()


# --- Failures and logins ---


def test_everything_survives_the_loss_of_members_and_tokens(secure, operate, start, wait_for_report):
    namespace = "acme/prod/shop"
    operate(secure, "config", "set", namespace, "color", "blue")
    go = start(variables_of(secure, secure.nobody, USER="root", PASSWORD=ROOT_PASSWORD))
    go.register("web", "me", go("serve", name="me"))
    generation = go.discover("web")["me"]["generation"]
    go("watch", query={"service": "web"})
    go.wait_for_calls("cairn:///web", {"me": 20})
    assert go("follow", config={"namespace": namespace, "id": "me"})["Values"] == {"color": "blue"}
    report = (1, "applied", "")

    # The client leaves each killed member, and repeats its report at another. It skips one that has no leader yet.
    listed = json.loads(operate(secure, "-o", "json", "member", "list"))["members"]
    members = {each["id"]: member for each in listed for member in secure.members if member.name == each["name"]}
    for index in range(len(members)):
        if index == 1:
            operate(secure, "config", "set", namespace, "reject", "too\nloud")
            report = (2, "rejected", "too loud")
        wait_for_report(secure, namespace, *report)
        (client,) = json.loads(operate(secure, "-o", "json", "config", "clients", namespace))["clients"]
        member, name = members[client["member"]], f"guest-{index}"
        member.kill()
        wait_for_report(secure, namespace, *report)
        go.register("web", name, go("serve", name=name))
        go.wait_for_ids("web", [name, "me"])
        go.wait_for_calls("cairn:///web", {"me": 10, name: 10})
        go("deregister", name=name)
        secure.start()
    go.wait_for_problem(f"{member.endpoint} does not answer")
    assert go("seen", name=namespace)["Value"]["Release"] == 1
    assert go.discover("web")["me"]["generation"] == generation

    # Setting a password ends the user's tokens, and with them the running streams.
    operate(secure, "user", "passwd", "root", "--password-file=-", input=ROOT_PASSWORD)
    operate(secure, "config", "remove", namespace, "reject", "--yes")
    wait_for_report(secure, namespace, 3, "applied", "")
    go("fail", name="me")
    go.wait_for_ids("web", [])


def test_a_frozen_member_is_left_and_a_member_without_a_leader_still_answers(secure, start):
    go = start(variables_of(secure, secure.root), Timeout=2 * NANOSECONDS)
    go.register("frozen", "a")
    secure.members[0].pause()
    try:
        go.register("frozen", "b")
        wait_until(lambda: "b" in go.discover("frozen"), PATIENCE, "the registration")
        with secure.connect(2) as client:
            status = client.Maintenance.Status
            secure.members[1].kill()
            secure.members[0].kill()
            wait_until(lambda: not status(secure.api.StatusRequest(), timeout=5).leader, PATIENCE, "no leader")
        assert "a" in by_id(start(variables_of(secure, secure.root))("watch", query={"service": "frozen"}))
    finally:
        secure.members[0].kill()
        secure.start()


@pytest.mark.parametrize("kind", ["password", "token"])
def test_a_service_needs_only_its_own_rights_and_learns_which_one_is_missing(guarded, start, wait_for_report, kind):
    name, namespace = f"by-{kind}", f"acme/prod/by-{kind}"
    go = start(variables_of(guarded), **logins.add_service(guarded, name, kind))
    go.register(name, "a", go("serve", name="a"), ttl_s=2)
    go("watch", query={"service": name})
    go.wait_for_calls(f"cairn:///{name}", {"a": 20})
    go("follow", config={"namespace": namespace, "id": "me"})
    wait_for_report(guarded, namespace, 0, "applied", "")
    with pytest.raises(Refused, match="needs service write.*other"):
        go.register("other", "b")
    with pytest.raises(Refused, match="needs service read.*other"):
        go("watch", query={"service": "other"})
    with pytest.raises(Refused, match="needs service read.*other"):
        go("call", name="cairn:///other")
    with pytest.raises(Refused, match="needs config read.*other"):
        go("follow", config={"namespace": "acme/prod/other"})

    # A lost right ends neither a watch, nor a registration, nor the resolver.
    revoke(guarded.root, name, "service write", "default", name)
    go.wait_for_problem(f"the watch of service {name} is refused, and keeps trying: .*needs service read")
    go.wait_for_problem(f"cannot renew instance a of {name}: .*needs service write")
    grant(guarded.root, name, "service write", "default", name)
    go.register(name, "b", go("serve", name="b"))
    go.wait_for_calls(f"cairn:///{name}", {"a": 10, "b": 10})
    go.wait_for_ids(name, ["a", "b"])
    go("close")


def test_a_refused_token_file_is_read_again(guarded, start, tmp_path):
    file = tmp_path / "token"
    file.write_text("wrong\n")
    go = start(variables_of(guarded, TOKEN_FILE=file))
    with pytest.raises(Refused, match="Unauthenticated"):
        go.discover("file")
    file.write_text(logins.add_service(guarded, "file", "token")["token"])
    assert go.discover("file") == {}


def test_a_wrong_password_is_sent_seldom_and_a_limited_login_is_repeated(guarded, start):
    logins.add_service(guarded, "limited", "password")
    go = start(variables_of(guarded, USER="limited:wrong"))
    with logins.few_failed_logins(guarded):
        for _ in range(20):
            with pytest.raises(Refused, match="authentication failed"):
                go("watch", query={"service": "limited"})
    variables = variables_of(guarded, USER=f"limited:{password_of('limited')}")
    logins.check_limited_login(guarded, lambda: start(variables).discover("limited"))


def test_a_foreign_authority_is_refused_until_its_file_is_replaced(secure, start, tmp_path):
    trusted = shutil.copy(secure.peer_ca.cert, tmp_path / "ca.crt")
    go = start(variables_of(secure, secure.root), CAFile=str(trusted))
    go.wait_for_refusal("unknown authority", "discover", seconds=0.5, query={"service": "unknown"})
    shutil.copy(secure.trusted, trusted)
    assert go.discover("unknown") == {}


def test_a_password_logs_in_when_auth_turns_on_and_when_the_token_expires(server, start):
    with TlsCluster(server, members=1, flags=["--auth-token-ttl=3"]) as cluster:
        go = start(variables_of(cluster, cluster.ca.issue("nobody"), USER="root", PASSWORD=ROOT_PASSWORD))
        assert go.discover("web") == {}
        enable_auth(cluster.endpoints[0], cluster.credentials())
        assert go.discover("web") == {}
        wait_until(lambda: cluster.metric(0, "cairn_auth_tokens") == 0, PATIENCE, "the token to expire", every=0.2)
        assert go.discover("web") == {}
