"""docs/guides/any-language.md runs as printed, with grpcurl, buf, protoc, Maven and the Java example."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys

import pytest
from commands import BUILD, SOURCE, run

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import Cluster, find_server, wait_until  # noqa: E402
from harness.auth import Caller, add_user, change  # noqa: E402
from harness.java import QUICK_START, needs_maven  # noqa: E402
from harness.logins import SECONDS, Cairn, client_of, own_settings  # noqa: E402
from harness.pages import contains, read_steps  # noqa: E402
from harness.time_limit import untimed  # noqa: E402
from harness.tls import TlsCluster  # noqa: E402

PAGE = (SOURCE / "docs/guides/any-language.md").read_text()
EXAMPLE = "client/examples/java"


@pytest.fixture(scope="module")
def path():
    """A PATH with cairn, grpcurl and buf."""
    tools = BUILD / "grpc-tools"
    found = f"{BUILD}:{os.environ['PATH']}:{tools}/bin"
    if not all(shutil.which(program, path=found) for program in ("grpcurl", "buf")):
        if not shutil.which("micromamba"):
            pytest.skip("this test needs micromamba, or grpcurl and buf")
        with untimed():
            run("micromamba", "create", "-y", "-q", "-p", tools, "-c", "conda-forge", "grpcurl", "buf")
    return found


@pytest.fixture(scope="module")
def built(path, tmp_path_factory):
    """Follows the page. Returns its cluster, and the folder of the built example."""
    clone = tmp_path_factory.mktemp("clone")
    shutil.copytree(SOURCE / EXAMPLE, clone / EXAMPLE, ignore=shutil.ignore_patterns("proto", "target"))
    with own_settings(clone), Cluster(find_server(), flags=["--election-timeout=2000"]) as cluster:
        page = PAGE.replace("127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379", ",".join(cluster.endpoints))
        for step in read_steps(page.replace("127.0.0.1:2379 ", f"{cluster.endpoints[0]} ")):
            with untimed():
                printed = run("bash", "-ec", step.text, cwd=clone, PATH=path)
            assert contains(printed, step.expected), printed
        yield cluster, clone / EXAMPLE


@contextlib.contextmanager
def example(folder, **variables):
    """Yields a function that waits for a line, and returns the output so far."""
    libraries = (folder / "target/libraries").read_text()
    command = ["java", *QUICK_START, "-cp", f"target/classes:{libraries}", "example.Main"]
    output = folder / "output"
    with output.open("w") as file:
        program = subprocess.Popen(command, cwd=folder, env=os.environ | variables, stdout=file, stderr=file)
    try:
        yield lambda line: wait_until(lambda: line in (text := output.read_text()) and text, SECONDS, line)
    finally:
        program.terminate()
        program.wait(SECONDS)
        print(output.read_text())


def test_protoc_and_buf_compile_the_files(path, tmp_path):
    run("cairn", "proto", "api", cwd=tmp_path, PATH=path)
    run("buf", "build", "api", cwd=tmp_path, PATH=path)
    run("sh", "-c", "protoc -I api --ruby_out=. api/cairn/v1/*.proto", cwd=tmp_path)
    assert (tmp_path / "cairn/v1/registry_pb.rb").exists()


@needs_maven
def test_the_example_survives_the_loss_of_each_member(built):
    cluster, folder = built
    cairn = client_of(BUILD / "cairn", cluster)

    def lease():
        return cairn.json("get", "workers/worker-1")["kvs"][0]["lease"]

    def clients():
        return cairn("config", "clients", "acme/prod/web")

    with example(folder, CAIRN_ENDPOINTS=",".join(cluster.endpoints)) as wait_for:
        for line in PAGE.partition("in any order:\n\n```\n")[2].partition("```")[0].splitlines():
            wait_for(line)
        first_lease, ids = lease(), ["web-1"]
        for member, level in zip(cluster.members, ("warn", "error", "info"), strict=True):
            # A frozen member closes no connection, like a dead machine.
            member.pause() if level == "error" else member.kill()
            others = [each.endpoint for each in cluster.members if each is not member]
            alive = Cairn(BUILD / "cairn", "--endpoints", ",".join(others))
            ids.append(f"web-{len(ids) + 1}")
            wait_until(alive.using("service", "register", "web", "10.0.0.8:80", "--id", ids[-1]), SECONDS, "a write")
            alive("config", "set", "acme/prod/web", "log-level", level)
            wait_for(f"web has [{', '.join(ids)}]")
            wait_for(f"log level {level}")
            member.resume() if level == "error" else member.start()
            cluster.wait_until_ready()
        assert lease() == first_lease
        assert "has failed at" in wait_for("holding")
        wait_until(lambda: "applied" in clients(), SECONDS, "the report")

        cairn("config", "set", "acme/prod/web", "log-level", "loud")
        wait_until(lambda: "unknown log-level loud" in clients(), SECONDS, "the rejection")
        cairn("service", "deregister", "web", *ids[1:-1])
        wait_for("web has [web-1, web-4]")
        cairn("lease", "revoke", first_lease)
        wait_until(lambda: lease() != first_lease, SECONDS, "a new lease", every=0.5)
    wait_until(lambda: cairn("get", "workers/worker-1", code=3) is not None, SECONDS, "the expiry", every=0.5)


@needs_maven
def test_the_example_logs_in_over_tls(built, tmp_path):
    with TlsCluster(find_server(), 1) as cluster, Caller(cluster.endpoints[0], None, cluster.credentials()) as root:
        add_user(root, "root")
        change(root.Auth.AuthEnable)
        (tmp_path / "token").write_text(root.Access.AddToken(user="root").token + "\n")
        nobody = cluster.ca.issue("nobody")
        files = {"CACERT": cluster.trusted, "CERT": nobody.cert, "KEY": nobody.key, "TOKEN_FILE": tmp_path / "token"}
        variables = {f"CAIRN_{name}": str(file) for name, file in files.items()}
        with example(built[1], CAIRN_ENDPOINTS=f"https://{cluster.endpoints[0]}", **variables) as wait_for:
            for line in ("holding", "web has []"):
                wait_for(line)
