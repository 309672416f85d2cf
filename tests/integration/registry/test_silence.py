"""Instances that fall silent together, and clients that gather on one member."""

import contextlib
import json
import subprocess

import grpc
import pytest
from harness.agent import Agent
from harness.auth import AuthCluster, Caller, metric_total, secured
from harness.consul import ConsulApi
from harness.eureka import Eureka
from harness.waiting import wait_until

PATIENCE = 60
# An election timeout raises shorter TTLs, and one member needs no long one.
FLAGS = ["--election-timeout=1000"]
FLEET = 30


def register(registry, service, count, ttl_s=2):
    instances = [{"service": service, "id": str(n), "address": "10.0.0.1", "ttl_s": ttl_s} for n in range(count)]
    assert not any(result.error for result in registry.Register(instances=instances).results)


def beat(registry, service, count):
    registry.Heartbeat(heartbeats=[{"instance": {"service": service, "id": str(n)}} for n in range(count)])


def alive(registry, service):
    return sum(not each.expired for each in registry.Discover(service=service).instances)


def awaited(cluster):
    return metric_total(cluster.members[0], "cairn_registry_awaited_instances")


def findings(cli, cluster):
    command = [cli, "--endpoints", ",".join(cluster.endpoints), "--timeout=30s", "-o", "json", "doctor"]
    return json.dumps(json.loads(subprocess.run(command, capture_output=True, check=False).stdout)["findings"])


def test_a_silent_fleet_stays_listed_while_locks_and_leases_end_on_time(server, cli):
    with AuthCluster(server, flags=[*FLAGS, "--max-expiry-delay=1h"]) as cluster:
        caller, consul = cluster.caller(), ConsulApi(cluster.endpoints[0])
        # The session must exist before the holder's TTL ends.
        register(caller.Registry, "web", FLEET, ttl_s=8)
        consul.register("holder", Check={"TTL": "8s", "Status": "passing"})
        session = consul.session(Checks=["service:holder"])
        lease = caller.Lease.LeaseGrant(TTL=2).ID
        wait_until(lambda: not consul.get(f"session/info/{session}"), PATIENCE, "the end of the session")
        wait_until(lambda: caller.Lease.LeaseTimeToLive(ID=lease).TTL < 0, PATIENCE, "the end of the lease")
        wait_until(lambda: awaited(cluster) == FLEET, PATIENCE, "the wait")
        assert alive(caller.Registry, "web") == FLEET
        assert f"the expiry of {FLEET} of them waits" in findings(cli, cluster)
        wait_until(lambda: "have fallen silent together" in cluster.members[0].log(), PATIENCE, "the warning")

        def only_the_dead_have_left():
            beat(caller.Registry, "web", FLEET - 5)
            return alive(caller.Registry, "web") == FLEET - 5

        wait_until(only_the_dead_have_left, PATIENCE, "the end of the wait", every=0.2)


def test_instances_of_consul_and_eureka_wait_too(server):
    with AuthCluster(server, flags=[*FLAGS, "--max-expiry-delay=1h"]) as cluster:
        consul, eureka = ConsulApi(cluster.endpoints[0]), Eureka(cluster.members[0])
        # The last instance must be silent for 60% of its TTL when the first one is due. That leaves 8 s for the loop.
        for n in range(FLEET):
            consul.register("one", ID=f"one-{n}", Check={"TTL": "21s", "Status": "passing"})
            consul.register("two", ID=f"two-{n}", Checks=[{"TTL": ttl, "Status": "passing"} for ttl in ("1h", "22s")])
            eureka.register("THREE", f"three-{n}", leaseInfo={"durationInSecs": 20, "renewalIntervalInSecs": 1})
        wait_until(lambda: awaited(cluster) == 3 * FLEET, PATIENCE, "the wait for all three kinds", every=0.2)
        assert len(consul.get("health/service/two?passing")) == FLEET


@pytest.mark.parametrize("delay", ["2s", "0"])
def test_a_fleet_that_is_really_gone_leaves_after_the_longest_delay(server, delay):
    with AuthCluster(server, flags=[*FLAGS, f"--max-expiry-delay={delay}"]) as cluster:
        registry = cluster.caller().Registry
        register(registry, "web", FLEET)

        def only_two_are_left():
            beat(registry, "web", 2)
            return alive(registry, "web") == 2

        wait_until(only_two_are_left, PATIENCE / 2, "the expiries", every=0.2)
        cluster.members[0].terminate()  # The log is complete only then.
        assert ("fallen silent together" in cluster.members[0].log(1 << 20)) == (delay != "0")


def test_the_probe_of_a_returning_client_needs_a_quorum_but_no_login(server):
    with secured(server, members=3) as cluster, grpc.insecure_channel(cluster.endpoints[0]) as channel:
        cluster.lead_from(0)
        probe = channel.unary_unary("/etcdserverpb.Auth/AuthStatus")
        probe(b"", metadata=[("cairn-linearizable", "true")], timeout=PATIENCE)
        for member in cluster.members[1:]:
            member.kill()
        with pytest.raises(grpc.RpcError):
            probe(b"", metadata=[("cairn-linearizable", "true")], timeout=PATIENCE)
        probe(b"", timeout=PATIENCE)


def test_agents_spread_and_doctor_names_a_member_with_most_clients(server, cli):
    with AuthCluster(server, members=3) as cluster, contextlib.ExitStack() as stack:
        registry = cluster.caller().Registry
        agent = stack.enter_context(contextlib.closing(Agent(cli, cluster.endpoints)))
        agent.write("watch:\n  - service: web\n")
        members = set()
        while len(members) < 2:
            assert agent.starts < 30, "every agent starts with the same member"
            agent.start()
            members.add(wait_until(lambda: registry.Subscribers().subscribers, PATIENCE, "its watch")[0].member_id)
            agent.stop()

        assert "far above its share" not in findings(cli, cluster)
        callers = [stack.enter_context(Caller(cluster.endpoints[1])) for _ in range(50)]
        watches = [caller.Registry.Watch.stream(service="web") for caller in callers]
        for watch in watches:
            next(watch)
        assert f"{cluster.members[1].name} serves 50 of the cluster's 50 watches" in findings(cli, cluster)
