"""Dynamic configuration over gRPC on real members: one release at a time is seen everywhere, whoever dies."""

import contextlib
import threading
import time

import grpc
import pytest

from harness import Api, Client, Cluster, despite_elections, wait_until
from test_config_cli import Cli, Lines
from cluster.test_membership import add, remove
from cluster.test_membership import members as members_of
from cluster.test_snapshots import BEHIND, installed, put

PROTO = "proto/cairn/v1/config.proto"
JSON = 3  # ConfigFormat
RUNNING, COMPLETED, ABORTED = 1, 2, 3  # RolloutState


@pytest.fixture(scope="session")
def config():
    return Api(PROTO)


@contextlib.contextmanager
def connect_all(config, cluster):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Client(config, member.endpoint)).Config for member in cluster.members]


def edit(config, remove=(), **items):
    return config.ConfigEdit(set=[config.ConfigItem(key=k, value=v) for k, v in items.items()], remove=remove)


def publish(config, calls, name, change, **fields):
    """Once, though the answer may be lost: a repeat finds the release unchanged, or its own rollout under way."""
    request = config.PublishRequest(namespace=name, edit=change, author="ann", **fields)
    answer = despite_elections(lambda: calls.Publish(request, timeout=20), done="begun by ann, is in step")
    return answer or config.PublishResponse(rollout=rollout(config, calls, name))


def effective(config, calls, name, client=None):
    request = config.GetConfigRequest(namespace=name, client=client)
    answer = despite_elections(lambda: calls.GetConfig(request, timeout=10))
    return {item.key: item.value for item in answer.items}


def canary(config, id):
    return config.ConfigClientIdentity(id=id, labels={"canary": "yes"})


def plan(config, **guard):
    step = config.RolloutStep(selectors=[config.RolloutSelector(labels={"canary": "yes"})])
    return config.RolloutPlan(steps=[step], guard=config.RolloutGuard(**guard))


def rollout(config, calls, name):
    request = config.GetRolloutRequest(namespace=name)
    return despite_elections(lambda: calls.GetRollout(request, timeout=10)).rollout


class Watch:
    """One client on a thread of its own. It applies a change when it is complete, and goes on, on the next member, when its
    connection breaks. `decide` says of what it got whether it is taken; its answer is reported."""

    def __init__(self, config, members, name, client, decide=None):
        self.known = {}
        self.seen = []
        self.resets = 0
        self._config, self._members, self._name, self._client = config, list(members), name, client
        self._decide = decide
        self._version, self._revision = "", 0
        self._ended = threading.Event()
        self._stream = None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        turn = 0
        while not self._ended.is_set():
            calls = self._members[turn % len(self._members)]
            turn += 1
            with contextlib.suppress(grpc.RpcError):
                self._read(calls)
            self._ended.wait(0.05)

    def _read(self, calls):
        request = self._config.WatchConfigRequest(
            namespace=self._name,
            client=self._client,
            after_version=self._version,
            after_revision=self._revision,
            client_name="test",
        )
        self._stream = calls.WatchConfig(request)
        coming = dict(self.known)
        begun = False
        for response in self._stream:
            if response.full_state and not begun:
                coming = {}
            begun = not response.complete
            coming.update({item.key: item.value for item in response.items})
            for key in response.removed:
                coming.pop(key, None)
            if not response.complete:
                continue
            assert response.header.revision >= self._revision, "a revision went back"
            self._revision = response.header.revision
            if not response.version:
                continue
            self._version = response.version
            self.resets += response.reset
            self.known = dict(coming)
            self.seen.append(self.known)
            if self._decide is not None:
                taken = self._decide(self.known)
                report = self._config.ReportConfigRequest(
                    namespace=self._name,
                    client_id=self._client.id,
                    version=response.version,
                    rejected=not taken,
                    reason="" if taken else "cannot bind",
                )
                calls.ReportConfig(report, timeout=10)

    def wait_for(self, expected, timeout=60):
        wait_until(lambda: self.known == expected, timeout, f"a client that knows {expected}, not {self.known}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._ended.set()
        if self._stream is not None:
            self._stream.cancel()
        self._thread.join(10)
        assert not self._thread.is_alive()


# --- Three members ---


def test_what_one_member_publishes_all_show_and_all_watches_get(shared_cluster, config):
    name = "acme/prod/shop"
    with connect_all(config, shared_cluster) as members, contextlib.ExitStack() as stack:
        watches = [
            stack.enter_context(Watch(config, [calls], name, config.ConfigClientIdentity(id=f"c{i}")))
            for i, calls in enumerate(members)
        ]
        first = publish(config, members[0], name, edit(config, a="1", b="1"))
        assert (first.release.number, first.release.author) == (1, "ann")
        for calls in members:
            assert effective(config, calls, name) == {"a": "1", "b": "1"}
        publish(config, members[1], name, edit(config, a="2", remove=["b"]))
        for watch in watches:
            watch.wait_for({"a": "2"})
        versions = {calls.GetConfig(config.GetConfigRequest(namespace=name), timeout=10).version for calls in members}
        assert versions == {f"{name}@2"}


def test_a_large_release_is_made_by_way_of_a_draft(shared_cluster, config):
    name = "acme/prod/large"
    with connect_all(config, shared_cluster) as members:
        large = {f"k{i}": chr(ord("a") + i) * 1_000_000 for i in range(6)}
        for i, (key, value) in enumerate(large.items()):
            request = config.EditDraftRequest(namespace=name, draft="big", edit=edit(config, **{key: value}))
            draft = members[i % 3].EditDraft(request, timeout=10).draft
        assert draft.edits == 6
        with Watch(config, [members[2]], name, config.ConfigClientIdentity(id="c")) as watch:
            members[1].Publish(config.PublishRequest(namespace=name, draft="big"), timeout=10)
            watch.wait_for(large)
            assert all(seen in ({}, large) for seen in watch.seen), "a part of a release was shown"
        assert effective(config, members[0], name) == large


def test_what_is_refused_says_why(shared_cluster, config):
    name = "acme/prod/refused"
    with connect_all(config, shared_cluster) as members:
        publish(config, members[0], name, edit(config, a="1"))
        publish(config, members[1], name, edit(config, b="1"))

        def refusal(change, **fields):
            with pytest.raises(grpc.RpcError) as failed:
                publish(config, members[2], name, change, **fields)
            return failed.value.code(), failed.value.details()

        code, text = refusal(edit(config, a="2"), base=1)
        assert code == grpc.StatusCode.ABORTED and "added b" in text
        broken = config.ConfigEdit(set=[config.ConfigItem(key="f", value="{", format=JSON)])
        code, text = refusal(broken)
        assert code == grpc.StatusCode.INVALID_ARGUMENT and "item f is no well-formed JSON" in text
        code, text = refusal(config.ConfigEdit(schema='{"required": ["port"]}'))
        assert code == grpc.StatusCode.FAILED_PRECONDITION and "port" in text
        assert effective(config, members[0], name) == {"a": "1", "b": "1"}


def test_reports_reach_the_member_that_the_client_watches(shared_cluster, config):
    name = "acme/prod/reports"
    with connect_all(config, shared_cluster) as members:
        publish(config, members[0], name, edit(config, a="1"))
        with Watch(config, [members[1]], name, canary(config, "one")) as watch:
            watch.wait_for({"a": "1"})
            publish(config, members[0], name, edit(config, a="2"), rollout=plan(config))
            watch.wait_for({"a": "2"})
            report = config.ReportConfigRequest(namespace=name, client_id="one", version=f"{name}@2")
            # A member that stands still for a second is not waited for.
            wait_until(lambda: members[2].ReportConfig(report, timeout=10).counted, 30, "the member to take the report")
            wait_until(lambda: rollout(config, members[0], name).applied == 1, 30, "the report to be counted")
            assert rollout(config, members[2], name).selected == 1

            def listed():
                answer = members[0].ListConfigClients(config.ListConfigClientsRequest(namespace=name), timeout=10)
                return None if answer.unanswered else answer

            clients = wait_until(listed, 30, "an answer of every member").clients
            assert [(c.client_id, c.client_name, c.release, c.selected) for c in clients] == [("one", "test", 2, True)]


def test_a_release_that_kills_its_clients_is_seen(cli, shared_cluster, config):
    name = "acme/prod/killed"
    here = Cli(cli, shared_cluster.endpoints)
    with connect_all(config, shared_cluster) as members, contextlib.ExitStack() as stack:
        publish(config, members[0], name, edit(config, a="1"))

        def client(id, *arguments):
            process = stack.enter_context(here.start("watch", name, "--id", id, "--label", "canary=yes", *arguments))
            stack.callback(process.kill)
            lines = Lines(process)
            lines.wait_for("release 1, 1 item")
            return process, lines

        client("works", "--report", "applied")
        killed, lines = client("killed")
        # Long enough for both to get it, and for one to be killed.
        publish(config, members[0], name, edit(config, a="2"), rollout=plan(config, min_applied_percent=60, within_s=8))
        lines.wait_for("release 2")
        killed.kill()
        wait_until(lambda: rollout(config, members[0], name).state == ABORTED, 60, "the guard to abort it")
        ended = rollout(config, members[0], name)
        assert (ended.selected, ended.applied, ended.gone) == (2, 1, 1) and "1 sent it and gone" in ended.reason
        shown = here("rollout", "status", name).stdout
        assert "1 of 2 applied, 0 rejected, 0 silent, 1 sent the target and gone" in shown
        assert effective(config, members[0], name, canary(config, "works")) == {"a": "1"}


# --- Members die ---


def test_a_rollout_goes_on_when_the_leader_is_killed(cluster, config):
    name = "acme/prod/shop"
    with connect_all(config, cluster) as members:
        publish(config, members[0], name, edit(config, a="1"))
        leader = cluster.leader()
        others = [calls for i, calls in enumerate(members) if i != leader]
        assert effective(config, members[leader], name) == {"a": "1"}, "it has applied it before anybody watches there"
        with (
            Watch(config, [members[leader], *others], name, canary(config, "one")) as selected,
            Watch(config, [members[leader], *others], name, config.ConfigClientIdentity(id="two")) as other,
        ):
            selected.wait_for({"a": "1"})
            other.wait_for({"a": "1"})
            begun = publish(config, members[0], name, edit(config, a="2"), rollout=plan(config)).rollout
            selected.wait_for({"a": "2"})
            other.wait_for({"a": "1"})
            cluster.members[leader].kill()
            wait_until(lambda: _answers(lambda: rollout(config, others[0], name)), 20, "another leader")
            after = rollout(config, others[1], name)
            assert (after.id, after.state, after.target) == (begun.id, RUNNING, 2)
            assert effective(config, others[0], name, canary(config, "one")) == {"a": "2"}
            assert effective(config, others[0], name, config.ConfigClientIdentity(id="two")) == {"a": "1"}
            others[0].PromoteRollout(config.PromoteRolloutRequest(namespace=name, id=begun.id), timeout=10)
            other.wait_for({"a": "2"})
            assert rollout(config, others[1], name).state == COMPLETED
            assert selected.seen == [{"a": "1"}, {"a": "2"}] and selected.resets == 0
        cluster.members[leader].start()
        cluster.wait_until_ready()
        assert effective(config, members[leader], name) == {"a": "2"}


def test_the_guard_aborts_though_the_leader_is_killed(cluster, config):
    name = "acme/prod/shop"
    with connect_all(config, cluster) as members, contextlib.ExitStack() as stack:
        publish(config, members[0], name, edit(config, a="1"))
        leader = cluster.leader()
        others = [calls for i, calls in enumerate(members) if i != leader]
        publish(config, members[0], name, edit(config, a="2"), rollout=plan(config, max_rejected=2))
        reported = threading.Event()

        def reject(known):
            if known == {"a": "2"}:
                reported.set()
            return known != {"a": "2"}

        watches = [
            stack.enter_context(Watch(config, [others[i % 2]], name, canary(config, f"c{i}"), reject))
            for i in range(6)
        ]
        reported.wait(20)
        cluster.members[leader].kill()
        for watch in watches:
            watch.wait_for({"a": "1"})
        ended = rollout(config, others[0], name)
        assert ended.state == ABORTED and ended.reason.startswith("guard: ")


# --- Members get another state, come and go ---


@pytest.mark.default_times
def test_a_member_that_gets_a_snapshot_shows_the_rollout_that_is_open(server, config):
    name = "acme/prod/shop"
    with Cluster(server, flags=["--snapshot-count=200"]) as cluster, connect_all(config, cluster) as members:
        publish(config, members[0], name, edit(config, a="1"))
        behind = (cluster.leader() + 1) % 3
        others = [calls for i, calls in enumerate(members) if i != behind]
        with Watch(config, [members[behind], *others], name, canary(config, "one"), lambda _: True) as watch:
            watch.wait_for({"a": "1"})
            cluster.members[behind].kill()
            publish(config, others[0], name, edit(config, a="2"))
            begun = publish(config, others[0], name, edit(config, a="3", b="1"), rollout=plan(config)).rollout
            watch.wait_for({"a": "3", "b": "1"})
            gone_at = time.monotonic() + 2  # a member that was heard a moment ago still holds the log
            while time.monotonic() < gone_at:
                put(cluster, cluster.leader(), 0, 100)
            put(cluster, cluster.leader(), 0, BEHIND)
            cluster.members[behind].start()
            wait_until(lambda: installed(cluster.members[behind]) >= 1, 60, "it has got a snapshot")
            cluster.wait_until_ready()
        with Watch(config, [members[behind]], name, canary(config, "one"), lambda _: True) as watch:
            watch.wait_for({"a": "3", "b": "1"})
            wait_until(lambda: rollout(config, members[behind], name).applied == 1, 20, "its report to be counted")
            shown = rollout(config, members[behind], name)
            assert (shown.id, shown.state, shown.selected) == (begun.id, RUNNING, 1)
            assert effective(config, members[behind], name) == {"a": "2"}
            members[behind].AbortRollout(config.AbortRolloutRequest(namespace=name, author="abe"), timeout=10)
            watch.wait_for({"a": "2"})
        history = members[behind].History(config.HistoryRequest(namespace=name), timeout=10).releases
        assert [release.number for release in history] == [3, 2, 1]


def test_a_rollout_goes_on_while_members_are_replaced(cluster, config):
    name = "acme/prod/shop"
    with connect_all(config, cluster) as members:
        publish(config, members[0], name, edit(config, a="1"))
        leader = cluster.leader()
        others = [calls for i, calls in enumerate(members) if i != leader]
        with Watch(config, [members[leader], *others], name, canary(config, "one"), lambda _: True) as watch:
            begun = publish(config, members[0], name, edit(config, a="2"), rollout=plan(config, max_rejected=0)).rollout
            watch.wait_for({"a": "2"})
            add(cluster)
            cluster.wait_until_ready(members=[3])
            leaving = next(m.ID for m in members_of(cluster) if m.name == f"m{leader}")
            with cluster.connect((leader + 1) % 3) as client:
                remove(cluster, client, leaving)
            with Client(config, cluster.members[3].endpoint) as added:
                wait_until(lambda: _answers(lambda: rollout(config, added.Config, name)), 20, "another leader")
                assert effective(config, added.Config, name, canary(config, "one")) == {"a": "2"}
                # After a change of member the last report is sent again.
                report = config.ReportConfigRequest(namespace=name, client_id="one", version=f"{name}@2")
                wait_until(lambda: added.Config.ReportConfig(report, timeout=10).counted, 20, "the client is back")
                wait_until(lambda: rollout(config, added.Config, name).applied == 1, 20, "the report to be counted")
                assert rollout(config, added.Config, name).id == begun.id
                # Its guard works on the members that there are now.
                with Watch(config, [added.Config], name, canary(config, "two"), lambda known: known != {"a": "2"}):
                    watch.wait_for({"a": "1"})
                assert rollout(config, added.Config, name).state == ABORTED
            assert watch.resets == 0


def _answers(call):
    try:
        call()
    except grpc.RpcError:
        return False
    return True
