"""Services, rollouts and drafts that need a person: in metrics, in cairn doctor and in a chat."""

import json
import re

import pytest
from harness import prometheus
from harness import zookeeper as zk
from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster, ask_http, fixed_token, grant, open_ports, secured
from harness.consul import ConsulApi
from harness.eureka import Eureka
from harness.logins import client_of
from harness.protections import edit_of
from harness.receivers import Receiver, write_receivers
from harness.waiting import despite_elections, wait_until

PATIENCE = 90
FLAGS = ["--election-timeout=1000"]


@pytest.fixture(scope="module")
def chat():
    with Receiver() as receiver:
        yield receiver


@pytest.fixture(scope="module")
def cluster(server, chat, tmp_path_factory):
    with AuthCluster(server, flags=[*FLAGS, write_receivers(tmp_path_factory.mktemp("hooks"), chat)]) as running:
        yield running


def troubles(member, token=None):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    series = prometheus.parse(ask_http(member.endpoint, "GET", "/metrics", headers=headers)[2])["cairn_troubles"]
    return {(dict(labels)["kind"], dict(labels)["name"]): value for labels, value in series.items() if value}


def await_trouble(member, kind, name):
    wait_until(lambda: (kind, name) in troubles(member), PATIENCE, f"{kind} of {name}", 0.2)


def register(caller, service, ids, **fields):
    instances = [{"service": service, "id": each, "address": f"host-{each}", **fields} for each in ids]
    despite_elections(lambda: caller.Registry.Register(instances=instances))


def report(caller, service, ids, state="INSTANCE_STATE_CRITICAL"):
    caller.Registry.Heartbeat(
        heartbeats=[{"instance": {"service": service, "id": each}, "state": state} for each in ids]
    )


def await_removal(caller, service):
    wait_until(lambda: not caller.Registry.ListServices(prefix=service).services, PATIENCE, "the removal", 0.2)


def test_planned_ends_raise_nothing_and_a_failed_majority_does(cli, cluster):
    cairn, root, member = client_of(cli, cluster), cluster.root, cluster.members[0]
    names = ["stops", "drains", "by-hand", "down-then-stops", "starts", "half", "most"]
    watches = [root.Registry.Watch.stream(service=name) for name in names]
    register(root, "job", "a", ttl_s=2, remove_after_s=1)
    register(root, "slow-job", "a", ttl_s=1, remove_after_s=200)
    for name in names[:4]:
        register(root, name, "a", ttl_s=3600)
    cairn("service", "deregister", "stops", "a")
    cairn("service", "drain", "drains", "a")
    cairn("service", "status", "by-hand", "a", "critical")
    report(root, "down-then-stops", "a")
    cairn("service", "deregister", "down-then-stops", "a")
    ConsulApi(cluster.endpoints[0]).register("starts", Check={"TTL": "1h"})
    register(root, "half", "ab", ttl_s=3600)
    report(root, "half", "a")
    await_removal(root, "job")
    register(root, "most", "abc", ttl_s=3600)
    report(root, "most", "ab")
    await_trouble(member, "service-mostly-down", "default/most")
    assert troubles(member) == {("service-mostly-down", "default/most"): 1}
    report(root, "most", "c")
    await_trouble(member, "service-down", "default/most")
    register(root, "most", "xyz")
    wait_until(lambda: not troubles(member), PATIENCE, "the end of the trouble", 0.2)
    for watch in watches:
        watch.cancel()


def test_a_planned_stop_after_a_crash_raises_nothing_and_a_flood_hides_nothing(cli, server):
    with AuthCluster(server, flags=FLAGS) as cluster:
        cairn, root, member = client_of(cli, cluster), cluster.root, cluster.members[0]
        watches = [root.Registry.Watch.stream(service=name) for name in ("stops", "drains", "floods")]
        for name in ("stops", "drains"):
            register(root, name, "bc", ttl_s=3600)
            register(root, name, "a", ttl_s=2, remove_after_s=1)
        wait_until(
            lambda: cairn("events", "--kind=instance.removed").count("was removed") == 2, PATIENCE, "two crashes", 0.2
        )
        for each in "bc":
            cairn("service", "deregister", "stops", each)
            cairn("service", "drain", "drains", each)
        register(root, "floods", "abc", ttl_s=3600)
        for number in range(300):
            register(root, "floods", "c", ttl_s=3600, version=str(number))
        report(root, "floods", "ab")
        await_trouble(member, "service-mostly-down", "default/floods")
        wait_until(lambda: "service.mostly-down" in cairn("events", "--kind=service"), PATIENCE, "the event", 0.5)
        wait_until(lambda: cairn("events", "--kind=instance.flood").count("floods"), PATIENCE, "the sum", 0.5)
        assert troubles(member) == {("service-mostly-down", "default/floods"): 1}
        for watch in watches:
            watch.cancel()


def test_a_service_dies_through_each_api(server):
    flags = [*FLAGS, "--zookeeper-services-path=/services"]
    with zk.ZooKeeperCluster(server, members=1, flags=flags, start=False) as cluster:
        open_ports(cluster)
        cluster.start()
        member = cluster.members[0]
        eureka, consul = Eureka(member), ConsulApi(member.endpoint)
        for app, status in (("REPORTS", "DOWN"), ("STOPS", "OUT_OF_SERVICE")):
            eureka.register(app, "a", status="UP", lastDirtyTimestamp="1000")
            eureka.register(app, "a", status=status, lastDirtyTimestamp="2000")
        eureka.register("EXPIRES", "a", status="UP", leaseInfo={"durationInSecs": 2})
        for status in ("passing", "critical"):
            check = {"CheckID": "k", "Name": "k", "Status": status, "ServiceID": "c"}
            service = {"Service": "external", "ID": "c", "Port": 80}
            consul.put("catalog/register", {"Node": "ext", "Address": "10.1.1.1", "Service": service, "Check": check})
        dies, watcher = cluster.session(timeout_ms=4000), cluster.session(timeout_ms=40000)
        dies.do(zk.create("/services"))
        for name in ("watched", "job"):
            node = json.dumps({"name": name, "id": "a", "address": "10.0.0.1", "port": 700}).encode()
            dies.pipeline([zk.create(f"/services/{name}"), zk.create(f"/services/{name}/a", node, zk.EPHEMERAL)])

        def has_all():
            watcher.do(zk.children("/services/watched", True))
            watcher.do(zk.children("/services/job", False))
            found = {name.lower().removeprefix("default/") for _, name in troubles(member)}
            assert found == {"reports", "expires", "external", "watched"}
            return True

        wait_until(has_all, PATIENCE, "the troubles", 0.5)


def test_lookups_keep_a_dead_service_visible(cluster):
    register(cluster.root, "Polled", "a", ttl_s=2, remove_after_s=1)
    await_removal(cluster.root, "Polled")

    def is_named():
        assert ConsulApi(cluster.endpoints[0]).get("health/service/polled") == []
        listed = cluster.root.Events.ListTroubles().troubles
        return [(each.name, each.is_unlisted) for each in listed] == [("default/Polled", True)]

    wait_until(is_named, PATIENCE, "the trouble", 0.5)


def test_a_dead_service_is_told_once_outlasts_a_restart_and_recovers(server, cli, tmp_path):
    with (
        Receiver() as chat,
        AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster,
    ):
        cairn, follower = client_of(cli, cluster), (cluster.leader() + 1) % 3
        register(cluster.root, "pricing", "ab", ttl_s=3, remove_after_s=1)
        watch = cluster.caller(follower).Registry.Watch.stream(service="pricing")
        await_removal(cluster.root, "pricing")
        sentence = "Service default/pricing has no healthy instance, and has lost 2."
        assert chat.await_post("service.down").event["text"] == sentence
        for member in cluster.members:
            await_trouble(member, "service-down", "default/pricing")
        assert cairn("doctor", code=None).count(sentence) == 1
        assert sentence in cairn("events", "troubles", code=3)

        watch.cancel()
        for member in cluster.members:
            member.terminate()
        cluster.start()
        watch = cluster.caller(follower).Registry.Watch.stream(service="pricing")
        await_trouble(cluster.members[cluster.leader()], "service-down", "default/pricing")
        register(cluster.root, "pricing", "cd")
        chat.await_post("service.recovered")
        assert [each["type"] for each in chat.events()] == ["service.down", "service.recovered"]
        assert "nothing" in cairn("events", "troubles")
        watch.cancel()


def test_a_rollout_is_named_while_it_waits_and_after_its_guard_has_aborted_it(cli, cluster, chat):
    cairn, member, config = client_of(cli, cluster), cluster.members[0], cluster.root.Config
    name, by_hand = "shop/prod/cart", "shop/prod/by-hand"
    for each in (name, by_hand):
        cairn("config", "set", each, "pool", "1")
        cairn("config", "set", each, "pool", "2", "--draft", "next")
        cairn("config", "rollout", "start", each, "next", "--step", "label:a=b", "--bake", "1h")
    cairn("config", "rollout", "abort", by_hand)
    await_trouble(member, "rollout-waiting", name)
    client = {"id": "c1", "labels": {"a": "b"}}
    watch = config.WatchConfig.stream(namespace=name, client=client)
    version = next(watch).version
    config.ReportConfig(namespace=name, client_id="c1", version=version, rejected=True, reason="pool=a-value is bad")
    post = chat.await_post("rollout.aborted", name)
    assert post.text.startswith(
        f"The rollout of release 2 of `{name}` was aborted in step 1 of 2 by the cluster: `guard: "
    )
    assert b"a-value" not in post.body
    assert [each for each in troubles(member) if each[0].startswith("rollout")] == [("rollout-aborted", name)]
    cairn("config", "set", name, "pool", "3")
    assert ("rollout-aborted", name) not in troubles(member)
    watch.cancel()


def test_names_need_a_right_and_have_a_bound(server):
    with secured(server, flags=FLAGS) as cluster:
        root, member, ann = cluster.root, cluster.members[0], cluster.user("ann")
        grant(root, "ann", "service read", "default", "s007")
        grant(root, "ann", "config read", "shop", prefix=True)
        for number in range(120):
            register(root, f"s{number:03}", "a", ttl_s=3600)
            report(root, f"s{number:03}", "a")
        root.Config.Protect(protection={"scope": "shop/prod", "review": True})
        for name in ("shop/prod/cart", "shop/test/cart"):
            root.Config.EditDraft(namespace=name, edit=edit_of(pool=1))
        wait_until(
            lambda: troubles(member) == {("service-down", ""): 120, ("draft-waiting", ""): 1}, PATIENCE, "counts"
        )
        assert troubles(member, "no-such-token") == troubles(member)
        assert troubles(member, fixed_token(root, "ann")) == {
            ("service-down", "default/s007"): 1,
            ("service-down", ""): 119,
            ("draft-waiting", "shop/prod/cart"): 1,
        }
        of_root = troubles(member, fixed_token(root, "root"))
        assert (len(of_root), of_root["service-down", ""]) == (102, 20)
        watches = [root.Registry.Watch.stream(service=name) for name in ("s007", "s008")]
        wait_until(lambda: len(root.Events.ListTroubles().troubles) >= 2, PATIENCE, "the list", 0.2)
        assert [each.name for each in ann.Events.ListTroubles().troubles] == ["default/s007"]
        root.Config.RejectDraft(namespace="shop/prod/cart", reason="no")
        assert ("draft-waiting", "") not in troubles(member)
        for watch in watches:
            watch.cancel()


def test_a_member_serves_each_link_of_the_alerts(cluster):
    member = cluster.members[0]
    ((labels, _),) = prometheus.parse(ask_http(member.endpoint, "GET", "/metrics")[2])["cairn_runbooks"].items()
    assert labels == (("url", f"http://{member.endpoint}/runbooks"),)
    links = re.findall(r"(docs/\S+)#([\w-]+)", (SOURCE_ROOT / "deploy/helm/cairn/monitoring/alerts.yaml").read_text())
    assert len(links) > 40
    for page, anchor in links:
        assert f'id="{anchor}"' in ask_http(member.endpoint, "GET", f"/runbooks/{page}")[2], page
    assert ask_http(member.endpoint, "GET", "/runbooks/README.md")[0] == 404
