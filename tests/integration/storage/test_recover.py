"""A lost quorum: which survivor `cairn recover` recommends, what it says, and the new cluster made of it."""

import json
import re
import subprocess

from harness import Cluster, despite_elections
from harness.cluster import free_port


def run(cli, *arguments):
    done = subprocess.run([cli, *arguments], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, f"{arguments}\n{done.stdout}{done.stderr}"
    return done.stdout


def put_keys(cluster, member, keys):
    with cluster.connect(member) as client:
        for key in keys:
            put = cluster.api.PutRequest(key=key.encode(), value=b"v")
            despite_elections(lambda put=put: client.KV.Put(put, timeout=10))


def directories(cluster, members):
    return [str(cluster.directory / f"m{number}") for number in members]


def recovered_keys(cluster, cli, survivor):
    """The keys of the new cluster of one that is made of the survivor's data."""
    directory = str(cluster.directory / "recovered")
    url = f"http://127.0.0.1:{free_port()}"
    run(cli, "recover", "--from", survivor, "--data-dir", directory, "--name", "n0", "--initial-cluster", f"n0={url}",
        "--initial-cluster-token", "recovered", "--yes")
    member = cluster.members[0]
    kept = [flag for flag in member.command
            if not re.match(r"--(name|data-dir|initial-.*|listen-peer-urls)=", flag)]
    member.command = [*kept, "--name=n0", f"--data-dir={directory}", f"--listen-peer-urls={url}",
                      f"--initial-advertise-peer-urls={url}", f"--initial-cluster=n0={url}",
                      "--initial-cluster-token=recovered"]
    cluster.members = [member]
    log_begins = member.log_path.stat().st_size
    cluster.start()
    assert b" warn  the flags" not in member.log_path.read_bytes()[log_begins:], "they are those it was made with"
    api = cluster.api
    with cluster.connect(0) as client:
        members = client.Cluster.MemberList(api.MemberListRequest(), timeout=5).members
        assert [one.name for one in members] == ["n0"]
        client.KV.Put(api.PutRequest(key=b"after"), timeout=5)
        found = client.KV.Range(api.RangeRequest(key=b"\0", range_end=b"\0", keys_only=True), timeout=5)
    return {kv.key.decode() for kv in found.kvs}


def test_of_two_survivors_of_five_the_newer_is_recommended_and_keeps_every_write(server, cli):
    with Cluster(server, members=5) as cluster:
        leader = cluster.leader()
        first, second, *lost = [number for number in range(5) if number != leader]
        behind, ahead = first, second
        put_keys(cluster, leader, [f"early-{i}" for i in range(20)])
        cluster.members[behind].kill()
        put_keys(cluster, leader, [f"late-{i}" for i in range(20)])
        # Whoever did not acknowledge the last writes at once has them by the time it answers a linearizable read.
        cluster.wait_until_ready(members=[ahead])
        for member in cluster.members:
            member.kill()

        survivors = directories(cluster, [behind, ahead])
        advice = json.loads(run(cli, "-o", "json", "recover", *survivors))
        assert advice["recommended"] == survivors[1] and not advice["quorum"]
        assert "Of 5 voters 2 are here, and 3 make a majority" in advice["statements"][0]
        old, new = advice["survivors"]
        assert (new["last_term"], new["last_index"]) > (old["last_term"], old["last_index"])
        assert new["last_index"] >= old["last_index"] + 20
        assert new["committed_index"] <= new["last_index"] and new["applied_index"] <= new["last_index"]
        assert re.fullmatch("[0-9a-f]{16}", new["state_hash"])
        # The order in which they are named does not matter, and the text says the same.
        text = run(cli, "recover", *reversed(survivors))
        assert f"cairn recover --from {survivors[1]}" in text

        with_a_third = json.loads(run(cli, "-o", "json", "recover", *survivors, *directories(cluster, lost[:1])))
        assert with_a_third["quorum"] and "start them as they are" in with_a_third["statements"][0]

        keys = recovered_keys(cluster, cli, survivors[1])
        assert keys == {f"{part}-{i}" for part in ("early", "late") for i in range(20)} | {"after"}


def test_one_survivor_of_three_keeps_what_it_had(server, cli):
    with Cluster(server) as cluster:
        leader = cluster.leader()
        survivor = (leader + 1) % 3
        put_keys(cluster, leader, [f"early-{i}" for i in range(20)])
        cluster.wait_until_ready(members=[survivor])
        cluster.members[survivor].kill()
        put_keys(cluster, leader, [f"lost-{i}" for i in range(5)])
        for member in cluster.members:
            member.kill()

        directory, = directories(cluster, [survivor])
        sound = run(cli, "verify", directory)
        waiting = json.loads(run(cli, "-o", "json", "verify", directory))["unapplied_entries"]
        assert "is sound" in sound and ("not in the state on the disk yet" in sound) == (waiting > 0)
        advice = json.loads(run(cli, "-o", "json", "recover", directory))
        state, = advice["survivors"]
        assert waiting == max(0, state["committed_index"] - state["applied_index"])
        assert advice["recommended"] == directory and not advice["quorum"]
        assert re.match(r"Of 3 voters 1 is here, and 2 make a majority\. Writes that were acknowledged after log index "
                        r"\d+ may be lost", advice["statements"][0])
        keys = recovered_keys(cluster, cli, directory)
        assert keys == {f"early-{i}" for i in range(20)} | {"after"}


def test_survivors_that_differ_in_their_data_are_not_chosen_between(server, cli):
    """Of two clusters that were given the same members' names: another cluster's directory is refused."""
    with Cluster(server, members=1) as one, Cluster(server, members=1) as other:
        for cluster in (one, other):
            put_keys(cluster, 0, ["k"])
            cluster.members[0].kill()
        done = subprocess.run([cli, "recover", *directories(one, [0]), *directories(other, [0])],
                              capture_output=True, text=True, timeout=60)
        assert done.returncode != 0 and "are of different clusters" in done.stdout + done.stderr
