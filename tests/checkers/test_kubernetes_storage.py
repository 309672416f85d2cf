"""The storage tests that Kubernetes exports, through its etcd3 store and its watch cache."""

import pathlib
import re
import subprocess

import go_tests
import pytest
from harness import Api, Cluster, find_server

PROGRAM = go_tests.build("kubernetes")
CASES = re.findall(r"^\w+-Run.*", subprocess.check_output([PROGRAM, "-test.run=TestPrintCases"], text=True), re.M)
API = Api()
# The suite repeats no call, so a busy machine must not cause an election.
FLAGS = ["--election-timeout=5000", "--watch-progress-notify-interval=1s"]


def test_every_exported_function_runs_through_the_store_or_the_cache():
    folder = pathlib.Path(go_tests.go("list", "-f", "{{.Dir}}", "k8s.io/apiserver/pkg/storage/testing").strip())
    source = "".join(file.read_text() for file in folder.glob("*.go"))
    assert {case.split("-")[1] for case in CASES} == set(re.findall(r"^func (Run(?!Benchmark)\w+)", source, re.M))


@pytest.mark.parametrize("case", CASES)
def test_at_a_follower(case):
    with Cluster(find_server(), flags=FLAGS, api=API) as cluster:
        follower = cluster.endpoints[cluster.leader() - 1]
        options = ["-test.run=TestCase", "-test.v", "-test.timeout=5m", f"-case={case}", f"-endpoint={follower}"]
        done = subprocess.run([PROGRAM, *options], capture_output=True, text=True, check=False)
        passed = done.returncode == 0 and "--- PASS: TestCase " in done.stdout
        assert passed, f"{done.stdout}{done.stderr}\n{cluster.logs()}"
