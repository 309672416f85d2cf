"""client/node, installed from the file of `npm pack`. The scenarios are the TypeScript programs in node/."""

import json
import os
import pathlib
import re
import subprocess

import logins
import pytest
import syncs
from drivers import PATIENCE
from harness import Cluster, Conversation, node, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import password_of
from harness.cluster import free_port
from harness.tls import ROOT_PASSWORD, Authority, TlsCluster, enable_auth, pair_files
from projects import ENVIRONMENT, node_project


@pytest.fixture(scope="module")
def project():
    return node_project()


@pytest.fixture(scope="module")
def single(server):
    with Cluster(server, members=1) as cluster:
        yield cluster


def environment(cluster, **more):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("CAIRN_", "ETCDCTL_"))}
    return {**inherited, "CAIRN_ENDPOINTS": ",".join(cluster.endpoints), **{k: str(v) for k, v in more.items()}}


def sockets_of(process):
    """Reads the descriptors, because `ss` does not list a socket that the other side has reset."""
    targets = [os.readlink(each) for each in pathlib.Path(f"/proc/{process.pid}/fd").iterdir() if int(each.name) > 2]
    return [target for target in targets if target.startswith("socket:")]


@pytest.fixture
def scenario(project, cli, tmp_path):
    """Runs a program. It must end by itself, which shows that closing a client releases everything."""

    def run(name, cluster, **variables):
        command = ["node", project.directory / "out" / f"{name}.mjs"]
        Conversation(cluster).run(command, timeout=300, cwd=tmp_path, env=environment(cluster, CLI=cli, **variables))

    return run


def test_biome_accepts_the_library_its_tests_and_its_example(project):
    node.lint(project.library)


def test_the_lock_file_names_no_registry():
    assert '"resolved"' not in (SOURCE_ROOT / "client/node/package-lock.json").read_text()


def test_commonjs_and_esm_share_one_copy_of_the_library(project):
    code = (
        "import('cairn-client').then((esm) => console.log(esm.Cairn === require('cairn-client').Cairn, esm.Cairn.name))"
    )
    assert node.run(["node", "-e", code], project.directory) == "true Cairn\n"


def test_registrations_picks_configurations_and_bad_input(scenario, single):
    scenario("features", single, CLOSED_PORT=free_port())


def test_cache_files_bridge_an_outage(scenario, single):
    scenario("outage", single)


def test_a_cache_file_is_replaced_durably(project, single, tmp_path):
    code = """
        import { Cairn } from "cairn-client";
        const cairn = new Cairn({ timeoutMs: 60_000 });
        await cairn.watch("durable", { cacheFile: process.env.COPY });
        await cairn.close();"""
    command = [*syncs.traced(tmp_path / "trace"), "node", "--input-type=module", "-e", code]
    node.run(command, project.directory, env=environment(single, COPY=tmp_path / "copy"))
    wait_until(lambda: syncs.is_replaced_durably(tmp_path / "trace", tmp_path), 60, "the sync of the directory")


def test_a_client_that_closes_right_after_its_first_call_leaves_no_connection(project, single):
    """Each client closes one step later than the one before, but all within one turn of the event loop."""
    code = """
        import { Cairn } from "cairn-client";
        for (let steps = 0; steps < 20; steps++) {
          const cairn = new Cairn();
          cairn.discover("unused").catch(() => {});
          for (let step = 0; step < steps; step++) await null;
          await cairn.close();
        }
        // Connections of the earlier clients would be open by the time that this one has its answer.
        const last = new Cairn({ timeoutMs: 60_000 });
        await last.discover("unused");
        await last.close();
        console.log("closed");
        process.stdin.resume();"""
    options = {"cwd": project.directory, "env": environment(single), "stdin": subprocess.PIPE, "text": True}
    with subprocess.Popen(["node", "--input-type=module", "-e", code], stdout=subprocess.PIPE, **options) as program:
        assert program.stdout.readline() == "closed\n"
        wait_until(lambda: not sockets_of(program), PATIENCE, "the end of all sockets", every=0.1)
        assert program.poll() is None


def test_an_attempt_that_was_refused_does_not_connect_after_the_client_has_closed(project):
    """grpc-js repeats an attempt after about a second. The witness repeats its own after two, so it connects last."""
    code = """
        import { createServer } from "node:http2";
        import { promisify } from "node:util";
        import { Client, credentials } from "@grpc/grpc-js";
        import { Cairn } from "cairn-client";
        const address = `127.0.0.1:${process.env.PORT}`;
        const cairn = new Cairn({ endpoints: [address], timeoutMs: 200, onError() {} });
        await cairn.discover("unused").catch(() => {});
        await cairn.close();
        const options = { "grpc.initial_reconnect_backoff_ms": 2000 };
        const witness = new Client(address, credentials.createInsecure(), options);
        await new Promise((refused) => witness.makeUnaryRequest("/a/b", Buffer.from, String, "", refused));
        let connections = 0;
        createServer().on("connection", () => connections++).listen(process.env.PORT, "127.0.0.1");
        await promisify(witness.waitForReady.bind(witness))(Date.now() + 60_000);
        console.log(connections);
        process.exit();"""
    variables = ENVIRONMENT | {"PORT": str(free_port())}
    assert node.run(["node", "--input-type=module", "-e", code], project.directory, env=variables) == "1\n"


@pytest.mark.parametrize("fault", ["expired certificate", "frozen member"])
def test_handshakes_that_do_not_succeed_leave_no_socket(project, server, fault):
    code = """
        import { Cairn } from "cairn-client";
        const cairn = new Cairn({ timeoutMs: 1000, onError() {} });
        const outcome = await cairn.discover("unused").then(() => "answered", () => "failed");
        await cairn.close();
        console.log(outcome);
        process.stdin.resume();"""
    with TlsCluster(server, members=1) as cluster:
        member = cluster.members[0]
        own = cluster.ca.issue("root", usage="clientAuth", expired=fault == "expired certificate")
        if fault == "frozen member":
            member.pause()
        variables = environment(cluster, CAIRN_CACERT=cluster.trusted, CAIRN_CERT=own.cert, CAIRN_KEY=own.key)
        options = {"cwd": project.directory, "env": variables, "stdin": subprocess.PIPE, "text": True}
        command = ["node", "--input-type=module", "-e", code]
        with subprocess.Popen(command, stdout=subprocess.PIPE, **options) as program:
            try:
                assert program.stdout.readline() == "failed\n"
                wait_until(lambda: not sockets_of(program), PATIENCE, "the end of all sockets", every=0.1)
                program.stdin.close()
                assert program.wait(PATIENCE) == 0
            finally:
                program.kill()
                member.resume()


@pytest.mark.parametrize("uses_tls", [False, True])
def test_a_call_in_progress_outlives_its_channel(project, tmp_path, uses_tls):
    """The stand-in for a member answers only after the client has closed the channel."""
    code = """
        import { readFileSync } from "node:fs";
        import { createSecureServer, createServer } from "node:http2";
        import { Cairn } from "cairn-client";
        const { CAIRN_CACERT, CERT, KEY, PORT } = process.env;
        const member = CAIRN_CACERT
          ? createSecureServer({ cert: readFileSync(CERT), key: readFileSync(KEY) })
          : createServer();
        const cairn = new Cairn({ endpoints: [`127.0.0.1:${PORT}`], timeoutMs: 60_000 });
        member.listen(PORT, "127.0.0.1").on("stream", async (stream) => {
          await cairn.close();
          for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
          stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
          stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
          stream.end(Buffer.alloc(5));
        });
        console.log(await cairn.discover("unused"));
        process.exit();"""
    authority = Authority(tmp_path / "ca")
    own = authority.issue("member", ["127.0.0.1"])
    trusted = authority.cert if uses_tls else ""
    variables = {"PORT": free_port(), "CERT": own.cert, "KEY": own.key, "CAIRN_CACERT": trusted}
    variables = ENVIRONMENT | {name: str(value) for name, value in variables.items()}
    assert node.run(["node", "--input-type=module", "-e", code], project.directory, env=variables) == "[]\n"


def test_the_grpc_resolver_follows_a_service_while_a_member_is_killed(scenario, server):
    with Cluster(server) as cluster:
        scenario("resolver", cluster)


def test_passwords_and_token_files_outlive_their_tokens(scenario, server):
    with TlsCluster(server, members=1, flags=["--auth-token-ttl=3"], start=False) as cluster:
        member = cluster.members[0]
        member.set_flags(client_cert_auth=None, trusted_ca_file=None, client_crl_file=None)
        member.files.swap(pair_files("server", cluster.ca.issue(member.name, ["127.0.0.1"], usage="serverAuth")))
        cluster.start()
        enable_auth(member.endpoint, cluster.credentials())
        login = {"CAIRN_CACERT": cluster.trusted, "CAIRN_USER": "root", "CAIRN_PASSWORD": ROOT_PASSWORD}
        metrics = f"http://127.0.0.1:{member.ports['probes']}/metrics"
        scenario("tokens", cluster, **login, OTHER_CA=cluster.peer_ca.cert, METRICS_URL=metrics)


@pytest.mark.parametrize("kind", ["password", "token"])
def test_a_service_needs_only_its_own_rights_and_learns_which_one_is_missing(scenario, guarded, kind):
    login = json.dumps(logins.add_service(guarded, f"by-{kind}", kind))
    scenario("rights", guarded, NAME=f"by-{kind}", LOGIN=login, CAIRN_USER=f"root:{password_of('root')}")


def test_a_wrong_password_is_sent_seldom_and_a_limited_login_is_repeated(project, guarded):
    logins.add_service(guarded, "limited", "password")
    # For each line of its input, the program makes 20 calls with that password, and prints their distinct outcomes.
    code = """
        import { createInterface } from "node:readline";
        import { Cairn } from "cairn-client";
        for await (const password of createInterface({ input: process.stdin })) {
          const cairn = new Cairn({ user: "limited", password, timeoutMs: 60_000, onError() {} });
          const outcomes = new Set();
          for (let n = 0; n < 20; n++) outcomes.add(await cairn.discover("limited").then(() => "ok", String));
          await cairn.close();
          console.log(...outcomes);
        }"""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    command = ["node", "--input-type=module", "-e", code]
    with subprocess.Popen(command, cwd=project.directory, env=environment(guarded), **pipes) as program:

        def expect(password, pattern):
            print(password, file=program.stdin, flush=True)
            assert re.fullmatch(pattern, program.stdout.readline().strip())

        with logins.few_failed_logins(guarded):
            expect("wrong", "CairnError: etcdserver: authentication failed, invalid user ID or password")
        logins.check_limited_login(guarded, lambda: expect(password_of("limited"), "ok"))


def test_clients_with_logins_survive_killed_members(scenario, server):
    with TlsCluster(server) as cluster:
        enable_auth(cluster.endpoints[0], cluster.credentials())
        login = {"CAIRN_CACERT": cluster.trusted, "CAIRN_CERT": cluster.root.cert, "CAIRN_KEY": cluster.root.key}
        ann = cluster.ca.issue("ann")
        scenario("fail-over", cluster, **login, ANN_CERT=ann.cert, ANN_KEY=ann.key, ROOT_PASSWORD=ROOT_PASSWORD)
