"""Discovery by real agents that gossip, without a member."""

import collections
import json
import signal
import socket
import subprocess

from harness import wait_until
from harness.agent import SECONDS
from harness.gossip import new_key, wait_for_healthy


def members_command(agent, *options):
    command = [agent.cli, "gossip", "members", "--agent", f"127.0.0.1:{agent.port}", *options]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=SECONDS)


def reload(agent):
    count = agent.log().count("configuration reloaded")
    agent.process.send_signal(signal.SIGHUP)
    agent.wait_for_log("configuration reloaded", count + 1)


def test_every_agent_answers_for_a_service_by_http_and_dns(pool):
    first, second, third = pool.add(), pool.add(), pool.add("services: [{service: db, address: 10.0.0.9:5432}]")
    pool.wait_until_known()
    assert first.register("web", "10.0.0.7:80", weight=3) == {"name": "web", "address": "10.0.0.7:80"}
    second.register("web", "[fd00::8]:81", tags=["canary"], namespace="")
    wait_for_healthy(third, "web", ["10.0.0.7:80", "fd00::8/81"])
    assert first.ids("db") == ["10.0.0.9:5432"]
    assert third.ids("web", "&tags=canary") == ["fd00::8/81"]

    picks = collections.Counter(third.get("/discover/web")["address"] for _ in range(40))
    assert picks == {"10.0.0.7:80": 30, "[fd00::8]:81": 10}
    for path in "/discover/web", "/v1/registry/discover?service=web":
        assert third.call("GET", path)[2]["X-Cairn-Source"] == "gossip"
    assert third.dig("+short", "web.service.cairn") == "10.0.0.7\n"
    assert third.dig("+short", "+tcp", "canary.WEB.service.cairn", "SRV").startswith("0 1 81 fd00")
    assert "NXDOMAIN" in third.dig("other.service.cairn")
    assert third.call("GET", "/discover/other")[0] == 404

    rows = [line.split() for line in members_command(third).stdout.splitlines()]
    assert rows[0] == ["AGENT", "STATE", "INSTANCES", "SERVICES", "KEYS"]
    key = rows[1][-1]
    assert [third.address, "(this)", "alive", "1", "db", key] in rows
    assert [first.address, "alive", "1", "web", key] in rows
    assert len(json.loads(members_command(third, "--output", "json").stdout)["members"]) == 3

    # An agent changes only its own instances.
    assert third.call("DELETE", "/unregister/web")[0] == 404
    assert third.call("DELETE", "/unregister/db")[0] == 409
    assert first.call("DELETE", "/unregister/web?address=10.0.0.7:80")[1] == {"name": "web", "removed": 1}
    second.register("web", "[fd00::8]:81", state="draining")
    wait_for_healthy(third, "web", [])
    assert third.call("GET", "/discover/web")[0] == 503
    assert third.dig("+short", "web.service.cairn", "SRV") == ""


def test_dns_sd_lists_the_services_of_the_pool_only_on_request(pool):
    first, second = pool.add("services: [{service: db, address: 10.0.0.9:5432, zone: z}]"), pool.add("dns-browse: true")
    wait_for_healthy(second, "db", ["10.0.0.9:5432"])
    assert "NXDOMAIN" in first.dig("_services._dns-sd._udp.service.cairn", "PTR")
    service = second.dig("+short", "_services._dns-sd._udp.service.cairn", "PTR").strip()
    instance = second.dig("+short", service, "PTR").strip()
    assert second.dig("+short", instance, "SRV") == "0 1 5432 0a000009.addr.cairn.\n"
    assert second.dig("+short", instance, "TXT") == '"zone=z"\n'


def test_a_killed_agent_loses_its_instances_and_brings_them_back(pool):
    first, second, third = pool.add(), pool.add(), pool.add()
    first.register("web", "10.0.0.1:80")
    second.register("web", "10.0.0.2:80")
    wait_for_healthy(third, "web", ["10.0.0.1:80", "10.0.0.2:80"])
    wait_until((first.path / "snapshots" / "peers.gossip").exists, SECONDS, "the list of peers")
    first.stop(signal.SIGKILL)
    wait_until(lambda: third.members()[first.address] == "dead", 2 * SECONDS, "the death")
    assert third.ids("web") == ["10.0.0.2:80"]
    first.start()
    wait_for_healthy(third, "web", ["10.0.0.1:80", "10.0.0.2:80"])

    # Nobody calls an agent that has left, and the first one has no `join`. It must remember its peers.
    for agent in second, third:
        agent.join = []
        agent.write()
        reload(agent)
    assert first.stop() == 0
    wait_until(lambda: third.members()[first.address] == "left", SECONDS, "the leave")
    assert third.ids("web") == ["10.0.0.2:80"]
    first.start()
    wait_for_healthy(first, "web", ["10.0.0.1:80", "10.0.0.2:80"])


def test_checks_decide_the_state_on_every_agent(pool):
    with socket.create_server(("127.0.0.1", 0)) as service:
        address = f"127.0.0.1:{service.getsockname()[1]}"
        first, second = pool.add(), pool.add()
        first.register("web", address, checks=[{"tcp": address, "interval": "500ms"}])
        wait_for_healthy(second, "web", [address])
    wait_for_healthy(second, "web", [])
    assert second.ids("web") == [address]


def test_on_stop_keeps_or_drains_until_the_agent_counts_as_dead(pool):
    services = ", ".join(f"{{service: web, address: {how}, on-stop: {how}}}" for how in ("deregister", "drain", "keep"))
    first, second = pool.add(), pool.add(f"services: [{services}]")
    wait_for_healthy(first, "web", ["deregister", "drain", "keep"])
    second.process.terminate()
    wait_until(lambda: (first.ids("web"), first.healthy("web")) == (["drain", "keep"], ["keep"]), SECONDS, "the stop")
    wait_until(lambda: first.ids("web") == [], 2 * SECONDS, "the end of the instances")


def test_an_agent_that_loses_most_peers_keeps_their_instances(pool):
    first, second, third = pool.add(), pool.add(), pool.add()
    second.register("web", "10.0.0.2:80")
    pool.wait_until_known()
    wait_for_healthy(first, "web", ["10.0.0.2:80"])
    for agent in second, third:
        agent.process.send_signal(signal.SIGSTOP)
    wait_until(lambda: list(first.members().values()).count("dead") == 2, 2 * SECONDS, "both deaths")
    answer = first.get("/v1/registry/discover?service=web&only_healthy")
    assert answer["degraded"]
    assert [instance["held"] for instance in answer["instances"]] == [True]
    assert "may be cut off" in members_command(first).stdout
    for agent in second, third:
        agent.process.send_signal(signal.SIGCONT)
    wait_until(lambda: not first.report()["degraded"], 2 * SECONDS, "the end of the isolation")


def test_a_large_record_arrives_and_a_larger_one_is_refused(pool):
    first, second = pool.add(), pool.add()
    first.register("web", "10.0.0.1:80", metadata={"notes": "x" * 15_000})
    wait_for_healthy(second, "web", ["10.0.0.1:80"])
    assert second.get("/v1/registry/discover?service=web")["instances"][0]["metadata"] == {"notes": "x" * 15_000}
    status, answer, _ = first.call("POST", "/register", {"name": "web", "address": "b", "metadata": {"m": "x" * 2000}})
    assert status == 413
    assert "gossip carries 16384" in answer["message"]
    assert first.ids("web") == ["10.0.0.1:80"]


def test_nothing_is_rendered_or_denied_before_the_pool_is_known(pool):
    first, second = pool.add("services: [{service: web, address: 10.0.0.1:80}]", start=False), pool.add(start=False)
    target, history = second.path / "target", second.path / "history"
    (second.path / "template").write_text("{{#CAIRN_SERVICE_web}}{{CAIRN_HOST_PORT}};{{/CAIRN_SERVICE_web}}\n")
    file = {"template": f"{second.path}/template", "target": str(target), "debounce": "10ms"}
    file["reload"] = ["sh", "-c", f"cat {target} >> {history}"]
    second.join = [f"localhost:{first.gossip_port}"]
    second.write(f"watch: [web]\nfiles: [{json.dumps(file)}]")
    second.start()
    second.register("web", "10.0.0.2:80")
    second.wait_for_log("no other agent answers")
    assert not target.exists()
    assert second.call("GET", "/discover/other")[0] == 503
    assert "SERVFAIL" in second.dig("other.service.cairn")
    assert second.get("/discover/web") == {"address": "10.0.0.2:80"}
    assert "not learnt the whole pool" in members_command(second).stdout

    first.start()
    wait_until(lambda: history.read_text() == "10.0.0.1:80;10.0.0.2:80;\n", SECONDS, "only the whole list")
    first.stop()
    wait_until(lambda: target.read_text() == "10.0.0.2:80;\n", SECONDS, "the list without the first agent")


def test_an_agent_without_join_waits_for_the_peers_of_its_last_run(pool):
    first, second = pool.add(), pool.add("services: [{service: web, address: 10.0.0.2:80}]")
    wait_until((first.path / "snapshots" / "peers.gossip").exists, SECONDS, "the list of peers")
    for agent in first, second:
        agent.stop(signal.SIGKILL)
    first.start()
    first.wait_for_log("no other agent answers")
    assert first.ids("web") is None
    second.start()
    wait_for_healthy(first, "web", ["10.0.0.2:80"])


def test_keys_rotate_without_a_restart(pool):
    first, second = pool.add(), pool.add()
    old, new = pool.key, new_key(pool.cli)
    held = []
    for step, keys in enumerate([old + new, new + old, new]):
        for agent in first, second:
            agent.key_file.write_text(keys)
            reload(agent)
            name = f"step-{step}-{agent.port}"
            agent.register(name, "10.0.0.1")
            for each in first, second:
                wait_for_healthy(each, name, ["10.0.0.1"])
            assert ("hold different keys" in members_command(second).stdout) == (agent is first)
        held.append(second.get("/gossip/members")["members"][0]["keys"])
    assert held[1:] == [held[0][::-1], held[0][1:]]
    with_old, with_new = pool.add(key=old), pool.add(key=new)
    pool.wait_until_known([first, second, with_new])
    wait_until(lambda: first.report()["unreadable_datagrams"] > 0, SECONDS, "a datagram with the old key")
    assert with_old.address not in first.members()


def test_members_says_what_to_do_without_an_agent(pool):
    done = members_command(pool.add(start=False))
    assert done.returncode != 0
    assert "no agent answers" in done.stderr
    assert "--agent" in done.stderr
