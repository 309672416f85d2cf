"""Agents that use a cluster, and keep health current by gossip while it is away."""

import json
import signal
import socket

import pytest
from harness import Cluster, wait_until
from harness.agent import SECONDS
from harness.logins import ROOT_PASSWORD, client_of, own_settings, set_up


@pytest.fixture
def members(server, tmp_path):
    with own_settings(tmp_path), Cluster(server, members=1, flags=["--bcrypt-cost=4"]) as running:
        yield running


def web(*ids, **more):
    """The instance with id N is at 10.0.0.N."""
    services = [{"service": "web", "id": each, "address": f"10.0.0.{each}:80", "ttl": "5m", **more} for each in ids]
    return f"services: {json.dumps(services)}\n"


def source(agent):
    return agent.call("GET", "/v1/registry/discover?service=web")[2]["X-Cairn-Source"]


def wait_for(agent, ids, origin):
    def answers():
        assert (source(agent), agent.healthy("web")) == (origin, ids)
        return True

    wait_until(answers, 2 * SECONDS, f"{ids} from {origin}")


def watcher_with_file(pool, members):
    agent = pool.add(start=False, endpoints=members.endpoints)
    (agent.path / "template").write_text("{{#CAIRN_SERVICE_web}}{{CAIRN_ID}}{{/CAIRN_SERVICE_web}}")
    file = {"template": f"{agent.path}/template", "target": f"{agent.path}/target", "debounce": "10ms"}
    agent.write(f"watch: [web]\nfiles: [{json.dumps(file)}]")
    agent.start()
    return agent


def expect_on_every_api(agent, ids, origin):
    wait_for(agent, ids, origin)
    addresses = [f"10.0.0.{each}" for each in ids]
    assert sorted(agent.dig("+short", "web.service.cairn").split()) == addresses
    assert {agent.get("/discover/web")["address"] for _ in range(12)} == {f"{each}:80" for each in addresses}
    wait_until(lambda: (agent.path / "target").read_text() == "".join(ids), SECONDS, f"the file to list {ids}")


def test_health_stays_current_during_an_outage_and_the_registry_wins_afterwards(pool, members, cli):
    cairn = client_of(cli, members)
    watcher = watcher_with_file(pool, members)
    with socket.create_server(("127.0.0.1", 0)) as service:
        check = {"tcp": f"127.0.0.1:{service.getsockname()[1]}", "interval": "500ms"}
        checked = pool.add(web("1", checks=[check]), endpoints=members.endpoints)
        crashing = pool.add(web("2"), endpoints=members.endpoints)
        steady = pool.add(web("3", "4", "5"), endpoints=members.endpoints)
        cairn("service", "register", "web", "10.0.0.6:80", "--id", "6")
        pool.wait_until_known()
        wait_for(watcher, ["1", "2", "3", "4", "5", "6"], "registry")
        cairn("service", "drain", "web", "4")
        cairn("service", "status", "web", "5", "critical")
        expect_on_every_api(watcher, ["1", "2", "3", "6"], "registry")
        assert steady.call("POST", "/register", {"name": "web", "address": "10.0.0.9"})[0] == 405
        assert steady.call("GET", "/discover/web")[0] == 404, "it follows the service only for its own instances"

        members.members[0].kill()
        expect_on_every_api(watcher, ["1", "2", "3", "6"], "gossip")
    assert checked.process.poll() is None
    crashing.stop(signal.SIGKILL)
    newcomer = pool.add(web("7"), endpoints=members.endpoints)
    wait_until(lambda: watcher.members()[crashing.address] == "dead", 2 * SECONDS, "the death")
    expect_on_every_api(watcher, ["3", "6", "7"], "gossip")
    assert watcher.call("GET", "/v1/registry/discover?service=web&max_age_ms=1000")[0] == 503
    assert watcher.get("/health")["watched"][0]["source"] == "gossip"

    # The registry has never heard of 7, and the TTL of 2 has not run out. The watcher saw it die.
    newcomer.process.send_signal(signal.SIGSTOP)
    members.start()
    expect_on_every_api(watcher, ["3", "6"], "registry")
    crashing.start()
    expect_on_every_api(watcher, ["2", "3", "6"], "registry")


def test_agents_that_start_during_an_outage_bring_back_no_dead_instance(pool, members):
    witness = pool.add(web("1"), endpoints=members.endpoints)
    leaving = pool.add(web("2"), endpoints=members.endpoints)
    watcher = watcher_with_file(pool, members)
    pool.wait_until_known()
    expect_on_every_api(watcher, ["1", "2"], "registry")
    assert watcher.stop() == 0
    members.members[0].kill()
    assert leaving.stop() == 0

    # Only the witness has seen the instance go.
    watcher.start()
    wait_until(lambda: source(watcher) == "gossip", SECONDS, "the fall-back")
    expect_on_every_api(watcher, ["1"], "gossip")

    # Now only the watcher's disk knows.
    wait_until((watcher.path / "snapshots" / "deaths.gossip").exists, SECONDS, "the list of deaths")
    for agent in witness, watcher:
        agent.stop(signal.SIGKILL)
    watcher.start()
    assert (source(watcher), watcher.healthy("web")) == ("cache", ["1"])
    members.start()
    expect_on_every_api(watcher, ["1"], "registry")


def test_an_agent_that_has_missed_a_drain_learns_it_from_the_owner(pool, members, cli):
    watcher = watcher_with_file(pool, members)
    owner = pool.add(web("1", "2"), endpoints=members.endpoints)
    expect_on_every_api(watcher, ["1", "2"], "registry")
    assert watcher.stop() == 0
    client_of(cli, members)("service", "drain", "web", "1")
    snapshot = owner.path / "snapshots" / "default,web.snapshot"
    client_of(cli, members)("service", "status", "web", "1", "passing", "--note", "after the drain")
    wait_until(lambda: b"after the drain" in snapshot.read_bytes(), SECONDS, "the owner to store the drain")
    members.members[0].kill()
    owner.stop(signal.SIGKILL)
    owner.start()
    watcher.start()
    expect_on_every_api(watcher, ["2"], "gossip")


def test_gossip_adds_nothing_for_an_agent_with_a_login(pool, members, cli):
    set_up(client_of(cli, members))
    watcher = pool.add("watch: [web]", start=False, endpoints=members.endpoints)
    owner = pool.add(web("1"), start=False, endpoints=members.endpoints)
    for agent in watcher, owner:
        agent.options = ["--user", f"root:{ROOT_PASSWORD}"]
        agent.start()
    pool.add("services: [{service: web, id: forged, address: 10.6.6.6}, {service: web, id: '1', address: 10.6.6.6}]")
    pool.wait_until_known()
    wait_for(watcher, ["1"], "registry")
    members.members[0].kill()
    assert owner.stop() == 0
    wait_for(watcher, [], "gossip")
    instances = watcher.get("/v1/registry/discover?service=web")["instances"]
    assert [(each["id"], each["address"]) for each in instances] == [("1", "10.0.0.1")]
