"""gRPC 1.51 now and then takes a good connection for a failed one. doctor must not call the member silent for that."""

import errno
import json
import os
import subprocess

import pytest
from harness import Cluster, find_build_directory
from harness.cluster import free_port


@pytest.fixture(scope="module")
def alone(server):
    with Cluster(server, members=1) as cluster:
        yield cluster


def examined_member(cli, endpoint, timeout, connection, error, stalls):
    library = find_build_directory().resolve() / "tests" / "libmisread_connect.so"
    environment = {**os.environ, "LD_PRELOAD": str(library), "MISREAD_CONNECT": str(connection)}
    environment |= {"MISREAD_ERRNO": str(error), "MISREAD_STALLS": str(stalls)}
    command = [cli, f"--endpoints={endpoint}", f"--timeout={timeout}", "-o", "json", "doctor"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=False)
    assert "connect() is misread" in done.stderr
    (member,) = json.loads(done.stdout)["members"]
    return member


# doctor connects to list the members, to ask the given endpoint, and to ask the listed member.
@pytest.mark.parametrize("connection", [1, 2, 3])
@pytest.mark.parametrize(("error", "stalls"), [(errno.ENOENT, 0), (errno.EINVAL, 0), (errno.ENOENT, 10)])
def test_a_member_answers_although_a_connection_is_misread(alone, cli, connection, error, stalls):
    member = examined_member(cli, alone.endpoints[0], "60s", connection, error, stalls)
    assert member["answers"], member


def test_a_member_that_is_down_is_still_reported(cli):
    member = examined_member(cli, f"127.0.0.1:{free_port()}", "3s", connection=1, error=errno.EINVAL, stalls=0)
    assert not member["answers"] and "no connection" in member["error"], member
