"""A Nomad server with its default addresses registers itself and its checks at cairn."""

import json
import subprocess

from harness import wait_until
from harness.cluster import Member
from harness.consul import WAIT_SECONDS

PROGRAMS = ["nomad"]
ADDRESS = "10.77.0.7"


def test_nomads_checks_pass_until_it_dies(programs, cluster, cairn):
    # Nomad advertises the machine's private address, and listens on 0.0.0.0.
    for command in ("link add lan type bridge", f"address add {ADDRESS}/24 dev lan", "link set lan up"):
        subprocess.run(["ip", *command.split()], check=True)
    settings = {
        "data_dir": str(cluster.directory / "nomad"),
        "disable_update_check": True,
        "server": {"enabled": True, "bootstrap_expect": 1},
        "consul": {"address": cairn.endpoint},
    }
    file = cluster.directory / "nomad.json"
    file.write_text(json.dumps(settings))
    nomad = Member("nomad", [str(programs["nomad"]), "agent", f"-config={file}"], 0, cluster.directory / "nomad.log")

    def states():
        return [check["Status"] for check in cairn.get("health/checks/nomad")]

    nomad.start()
    try:
        wait_until(lambda: states() == ["passing"] * 3, WAIT_SECONDS, "Nomad's three checks", every=0.5)
        assert {entry["ServiceAddress"] for entry in cairn.get("catalog/service/nomad")} == {ADDRESS}
        assert "[ERROR] consul" not in nomad.log(1 << 20)
    finally:
        nomad.kill()
        print(nomad.log())
    wait_until(lambda: states() == ["critical"] * 3, WAIT_SECONDS, "the checks to fail", every=0.5)
    assert cairn.service_ids("nomad?passing") == []
