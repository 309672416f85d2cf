"""Runs the commands that ./run suggests once its cluster is ready."""

import json
import os
import pathlib
import shutil
import subprocess
from xml.etree import ElementTree

import pytest
from harness.api import SOURCE_ROOT
from harness.waiting import wait_until

PATIENCE = 120
OFFSET = 1000


@pytest.fixture(params=[[], ["--secure"]], ids=["plain", "secure"])
def suggestions(request, cli, server, own_ports, tmp_path):
    """The printed commands of a cluster that runs in `tmp_path`."""
    (tmp_path / "build").mkdir()
    (tmp_path / "deploy").mkdir()
    (tmp_path / "build" / "cairn").symlink_to(pathlib.Path(cli).resolve())
    (tmp_path / "build" / "cairnd").symlink_to(pathlib.Path(server).resolve())
    script = shutil.copy(SOURCE_ROOT / "deploy" / "local-cluster.sh", tmp_path / "deploy")
    output = tmp_path / "output"
    with output.open("w") as file:
        command = [script, "--members", "1", "--port-offset", str(OFFSET), *request.param]
        cluster = subprocess.Popen(command, stdout=file, stderr=file)
    try:
        wait_until(lambda: "endpoint status" in output.read_text() or cluster.poll() is not None, PATIENCE, "./run")
        assert cluster.poll() is None and "is taken" not in output.read_text(), output.read_text()
        yield output.read_text().partition("Try, in another terminal:\n")[2].splitlines()
    finally:
        cluster.terminate()
        cluster.wait(PATIENCE)


def test_every_suggested_command_works(suggestions, tmp_path):
    setup, *commands = suggestions
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    (tmp_path / ".curlrc").write_text("fail\n")  # Without it, curl ends with 0 after an HTTP error.

    def run(command):
        done = subprocess.run(
            ["bash", "-ec", f"{setup}\n{command}"],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert done.returncode == 0, done
        return done.stdout

    # A watch runs until its user ends it.
    outputs = {command: run(command) for command in commands if " watch " not in command}

    def output_of(part):
        (output,) = (output for command, output in outputs.items() if part in command)
        return output

    assert ElementTree.fromstring(output_of(f":{8761 + OFFSET}/")).findtext("instance/ipAddr") == "10.0.0.1"
    (source,) = json.loads(output_of(f":{8888 + OFFSET}/"))["propertySources"]
    assert source["source"] == {"greeting": "hello"}
    run("echo 'correct horse' | build/cairn config set acme/prod/shop db.password --secret --file -")
    assert "zookeeper" in output_of("zookeeper ls")
    assert "source" in setup or "Mode: standalone" in output_of(f":{2181 + OFFSET} ")
    (xds_server,) = json.loads(output_of("xds bootstrap"))["xds_servers"]
    assert xds_server["server_uri"].endswith(f"127.0.0.1:{2379 + OFFSET}")
    assert xds_server["channel_creds"][0]["type"] == ("tls" if "source" in setup else "insecure")
