"""What the bridge copies and removes, and the page that leads through a move."""

import os
import pathlib
import shutil
import subprocess

import pytest
from harness import Member, wait_until
from harness.api import SOURCE_ROOT
from harness.bridge import SECONDS
from harness.pages import contains, read_steps

only_consul = pytest.mark.parametrize("protocol", ["consul"])


def test_copies_follow_their_originals_both_ways(move):
    move.old.put("db", "10.0.0.1", meta={"rack": "twelve"})
    move.new.put("web", "10.0.1.1", meta={"rack": "twelve"})
    assert "would write 2 copies" in move.run("bridge", "--dry-run")
    assert (move.old.services(), move.new.services()) == ({"db"}, {"web"})
    move.start_bridge()
    for source, target, service, net in ((move.old, move.new, "db", "10.0.0"), (move.new, move.old, "web", "10.0.1")):
        target.await_list(service, f"copy of {net}.1")
        (copy,) = target.instances(service)
        assert (copy["port"], copy["meta"]["rack"]) == (80, "twelve")
        source.put(service, f"{net}.2")
        source.put(service, f"{net}.1", up=False)
        target.await_list(service, f"copy of {net}.1, down", f"copy of {net}.2")
        source.put(service, f"{net}.1")
        source.drop(service, f"{net}.2")
        target.await_list(service, f"copy of {net}.1")
        assert source.listed(service) == [f"{net}.1"]
    assert move.cluster.root.Registry.Discover(service="db").instances[0].address == "10.0.0.1"
    # The last copy of a service waits, but it does not stay.
    move.old.drop("db", "10.0.0.1")
    move.new.await_list("db")


def test_a_program_that_moves_at_its_address_is_listed_once_in_cairn(move):
    move.old.put("web", "10.0.0.1")
    move.start_bridge(settle="1h")
    move.new.await_list("web", "copy of 10.0.0.1")
    move.new.put("web", "10.0.0.1")
    move.new.await_list("web", "10.0.0.1")
    move.old.drop("web", "10.0.0.1")
    move.old.await_list("web", "copy of 10.0.0.1")


def test_an_empty_list_removes_nothing(move):
    move.new.put("web", "10.0.1.1")
    bridge = move.start_bridge(settle="20s")
    for address in ("10.0.0.1", "10.0.0.2"):
        move.old.put("web", address)
    before = ["10.0.1.1", "copy of 10.0.0.1", "copy of 10.0.0.2"]
    move.new.await_list("web", *before)
    move.old.server.kill()
    wait_until(lambda: "cannot read" in move.findings()[0], SECONDS, "doctor's finding", every=0.2)
    assert move.bridge_states() == {"failing": 1}
    for folder in (move.folder / "consul", move.old.server.log_path.with_suffix("")):
        shutil.rmtree(folder, ignore_errors=True)
    move.old.server.start()
    wait_until(lambda: "cairn-bridge has vanished" in bridge.log(), SECONDS, "the empty list", every=0.2)
    # A later write shows that the bridge has planned with the empty list.
    move.old.put("db", "10.0.0.9")
    move.new.await_list("db", "copy of 10.0.0.9")
    assert move.new.listed("web") == before
    # This wait comes last, because it can outlast the 20 s after which the bridge trusts the list again.
    move.old.await_list("web", "copy of 10.0.1.1")
    move.old.put("web", "10.0.0.1")
    move.new.await_list("web", "10.0.1.1", "copy of 10.0.0.1")


def test_copies_outlive_the_bridge_and_doctor_notices(move):
    move.old.put("db", "10.0.0.1")
    move.new.put("web", "10.0.1.1")
    first, second = move.start_bridge(), move.start_bridge()
    move.new.await_list("db", "copy of 10.0.0.1")
    move.old.await_list("web", "copy of 10.0.1.1")
    first.kill()
    wait_until(lambda: move.status()["bridges"] == 1, SECONDS, "the first pulse to end", every=0.2)
    assert not move.findings() and move.bridge_states() == {"running": 1}
    assert "still runs" in move.run("finish", "--force", code=1)
    second.kill()
    wait_until(lambda: "has stopped" in move.findings()[0], SECONDS, "doctor's finding", every=0.2)
    assert (move.new.listed("db"), move.old.listed("web")) == (["copy of 10.0.0.1"], ["copy of 10.0.1.1"])
    assert "no longer follow their originals" in move.run("status", code=3)
    assert move.bridge_states() == {"stopped": 1}

    refusal = move.run("finish", code=1)
    assert "healthy instances of db" in refusal and "--force" not in refusal
    assert "only cairn has healthy instances of web" in move.run("finish", "--back", code=1)
    move.run("finish", "--except", "db")
    assert (move.old.services(), move.new.listed("db"), move.findings()) == ({"db"}, [], [])
    assert "No bridge runs" in move.run("status") and not move.bridge_states()


def test_finish_can_go_on_without_the_old_registry(move):
    move.old.put("db", "10.0.0.1")
    bridge = move.start_bridge()
    move.new.await_list("db", "copy of 10.0.0.1")
    assert bridge.terminate() == 0
    move.old.server.kill()
    assert "--force" in move.run("finish", code=1)
    move.run("finish", "--force")
    assert not move.new.services()


def test_only_the_selected_services_cross(move):
    for service in ("db", "cache", "mail"):
        move.old.put(service, "10.0.0.1")
    move.start_bridge("--only", "DB,cache", "--except", "cache")
    move.new.await_list("db", "copy of 10.0.0.1")
    assert move.new.services() == {"db", "cairn-bridge"}


def test_metadata_that_the_old_registry_cannot_take_is_left_out(move):
    move.cairn("service", "register", "web", "10.0.1.1:80", "--meta", "a b=1", "--meta", "rack=<2>&")
    bridge = move.start_bridge()
    move.old.await_list("web", "copy of 10.0.1.1")
    meta = move.old.instances("web")[0]["meta"]
    assert meta["rack"] == "<2>&" and "a b" not in meta
    bridge.await_log('lacks metadata .* "a b"')


@only_consul
def test_neither_a_standby_nor_a_drained_copy_causes_writes(move):
    move.old.put("db", "10.0.0.1")
    move.cairn("service", "register", "web", "10.0.1.1:80", "--weight", "0")
    move.cairn("service", "register", "web", "10.0.1.2:80")
    bridge = move.start_bridge()
    move.old.await_list("web", "copy of 10.0.1.1, down", "copy of 10.0.1.2")
    move.new.await_list("db", "copy of 10.0.0.1")
    bridge.terminate()
    move.cairn("service", "drain", "db", move.cluster.root.Registry.Discover(service="db").instances[0].id)
    assert "would write 0 copies" in move.run("bridge", "--dry-run")


@only_consul
def test_odd_instances_and_a_maintenance_of_the_bridges_host(move):
    # Only the real Consul takes an empty tag.
    service = {"Service": "db", "Tags": ["", "blue"] if os.environ.get("CAIRN_REAL_REGISTRY") else ["blue"]}
    move.old.api().put("catalog/register", {"Node": "db1", "Address": "10.0.0.1", "Service": service})
    for name in ("a//b", "web"):
        move.new.put(name, "10.0.1.1")
    move.start_bridge()
    move.new.await_list("db", "copy of 10.0.0.1")
    move.old.await_list("web", "copy of 10.0.1.1")
    # The bridge could not read such a copy back, and would write it for ever.
    assert "a//b" not in move.old.services()
    assert 'cannot read the service "a//b" in cairn' in move.run("status", code=3)
    move.new.api().put("agent/maintenance?enable=true")
    assert move.status()["bridges"] == 1 and not [text for text in move.findings() if "has stopped" in text]
    assert "no move has the name typo" in move.run("finish", "--name", "typo", "--force", code=1)


@pytest.mark.parametrize("protocol", ["eureka"])
def test_a_copy_recovers_from_an_override_and_keeps_the_list_valid(move):
    move.new.put("web", "10.0.1.1", meta={"colour": "a\x1bb"})
    move.start_bridge()
    move.old.await_list("web", "copy of 10.0.1.1")
    (copy,) = move.old.instances("web")
    assert "colour" not in copy["meta"] and move.old.api().xml("apps") is not None
    assert move.old.api().status("PUT", f"apps/WEB/{copy['id']}/status?value=OUT_OF_SERVICE") == 200
    move.old.await_list("web", "copy of 10.0.1.1, down")
    assert move.old.api().status("DELETE", f"apps/WEB/{copy['id']}/status") == 200
    move.old.await_list("web", "copy of 10.0.1.1")


@only_consul
def test_a_failed_node_fails_its_copies_and_an_empty_node_goes(move):
    for address in ("10.0.0.1", "10.0.0.2"):
        move.old.put("db", address)
    move.start_bridge()
    check = {"CheckID": "disk", "Name": "disk", "Status": "critical"}
    move.old.api().put("catalog/register", {"Node": "host-10.0.0.1", "Address": "10.0.0.1", "Check": check})
    move.new.await_list("db", "copy of 10.0.0.1, down", "copy of 10.0.0.2")
    assert move.new.api().service_ids("db?tag=blue")
    move.old.drop("db", "10.0.0.1")
    wait_until(lambda: move.new.api().get("catalog/node/copy-host-10.0.0.1") is None, SECONDS, "the node to go")


@only_consul
def test_an_instance_without_a_check_crosses_and_so_does_a_change_in_place(move):
    move.start_bridge()
    for source, target, service in ((move.old, move.new, "db"), (move.new, move.old, "web")):
        for count in (1, 2):
            source.put(service, f"10.0.0.{count}", up=None)
            target.await_list(service, *(f"copy of 10.0.0.{each + 1}" for each in range(count)))
        source.drop(service, "10.0.0.2")
        target.await_list(service, "copy of 10.0.0.1")
        source.put(service, "10.0.0.1", up=None, meta={"rack": "7"})
        wait_until(lambda at=target, of=service: at.instances(of)[0]["meta"]["rack"] == "7", SECONDS, "the metadata")


@only_consul
def test_held_locks_need_a_decision_and_two_holders_are_reported(move):
    old, new = move.old.api(), move.new.api()
    old.put("kv/free", "1")
    assert old.acquire("jobs/nightly", old.session(TTL="600s"))
    refusal = move.run("bridge", code=1)
    assert "the lock jobs/nightly is held on the node" in refusal and "--locks-move-together" in refusal
    assert "free" not in refusal and not move.new.services()
    move.start_bridge("--locks-move-together").terminate()
    move.start_bridge()  # A restart needs no new decision.
    session = new.session(TTL="600s")
    assert new.acquire("jobs/other", session)
    move.run("keys")
    move.run("status")
    assert new.acquire("jobs/nightly", session)
    assert "jobs/nightly has two holders" in move.run("status", code=3)


@pytest.mark.parametrize("way", ["there", "back"])
def test_the_page_leads_through_a_move(move, cli, way):
    sections = {"there": ["Services from Consul or Eureka"], "back": ["Services from Consul or Eureka", "The way back"]}
    if move.protocol == "consul":
        sections["there"] += ["From keys to a configuration"]
        for key, value in {"application/region": "eu", "web/db/pool": "5", "web,prod/db/pool": "20"}.items():
            move.old.api().put(f"kv/config/{key}", value)
    page = (SOURCE_ROOT / "docs/protocols/migration.md").read_text()
    steps = read_steps(page, ("m1", "m2", "m3", "consul", "eureka"))
    steps = [step for step in steps if step.section in sections[way] and step.machine in (None, move.protocol)]
    if way == "back":  # It begins in the middle of the move.
        end = next(step for step in steps if step.text == "move db")
        steps = [step for step in steps if step.line < end.line or step.section == "The way back"]
    (move.folder / "bin").mkdir()
    (move.folder / "bin/cairn").symlink_to(pathlib.Path(cli).resolve())
    variables = {
        "PATH": f"{move.folder}/bin:{os.environ['PATH']}",
        "CAIRN_ENDPOINTS": ",".join(move.cluster.endpoints),
        "CONSUL": move.old.endpoints[0],
        "CAIRN": move.cluster.endpoints[0],
        "EUREKA": move.old.urls,
        "CAIRN_EUREKA": move.new.urls,
    }
    shell = ["env", *(f"{name}={value}" for name, value in variables.items()), "bash", "-euc"]
    addresses = {"db": "10.0.0.5", "web": "10.0.0.6"}
    for service, address in addresses.items():
        move.old.put(service, address)
    prelude = ""
    for step in steps:
        match step.kind, step.text.split():
            case "directive", ["move", service, *back]:
                left, joined = (move.new, move.old) if back else (move.old, move.new)
                joined.put(service, addresses[service])
                left.drop(service, addresses[service])
                left.await_list(service, f"copy of {addresses[service]}")
                wait_until(lambda side=joined, name=service: addresses[name] in side.listed(name), SECONDS, service)
            case "directive", ["set", key, "to", value, "in", "Consul"]:
                if move.protocol == "consul":
                    move.old.api().put(f"kv/{key}", value)
            case "directive", ["stop", "the", "bridge"]:
                assert move.bridges[0].terminate() == 0
            case "run", [first, *_] if first.startswith("MOVE="):
                prelude = step.text + "\n"
            case "run", ["cairn", "migrate", "bridge", "$MOVE"]:
                move.bridges.append(Member("bridge", [*shell, f"{prelude}exec {step.text}"], 0, move.folder / "log"))
                move.bridges[0].start()
                move.new.await_list("db", "copy of 10.0.0.5")
            case _:
                ended = subprocess.run([*shell, prelude + step.text], capture_output=True, text=True, check=False)
                code = 3 if any(line.startswith("Keys changed") for line in step.expected) else 0
                assert ended.returncode == code and contains(ended.stdout, step.expected), (step.line, ended)
    full, empty = (move.new, move.old) if way == "there" else (move.old, move.new)
    assert (full.services(), empty.services()) == ({"db", "web"}, set())
    assert full.listed("web") == ["10.0.0.6"]
    if move.protocol == "consul":
        nodes = [node["Node"] for side in (full, empty) for node in side.api().get("catalog/nodes")]
        assert not [node for node in nodes if node.startswith("copy-")]
