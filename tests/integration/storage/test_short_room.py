"""One full member or one team does not stop the others, and history stays unless its loss helps."""

import os
import time

from harness import wait_until
from harness.auth import OK, PATIENCE_SECONDS, AuthCluster, despite_elections, outcome
from harness.logins import Cairn
from harness.memory import FLAGS, MIB, put_keys


def test_the_alarm_of_a_dead_member_ends_and_doctor_warns_until_it_has_room(server, cli):
    with AuthCluster(server, members=3, flags=FLAGS, start=False) as cluster:
        small, kv = cluster.members[2], cluster.root.KV
        small.set_flags(memory_limit_bytes=64 * MIB)
        cluster.start()
        cluster.lead_from(0)
        outcome(put_keys, cluster.root, 15_000, key_bytes=8000)
        wait_until(lambda: cluster.root.Maintenance.Alarm().alarms, PATIENCE_SECONDS, "the alarm")
        small.kill()
        assert "database space exceeded" in outcome(kv.Put, key=b"k")[1]
        wait_until(lambda: outcome(kv.Put, key=b"k") == OK, PATIENCE_SECONDS, "a write", every=0.2)
        cairn = Cairn(cli, "--endpoints", cluster.endpoints[0])
        assert "was full when it went away" in cairn("doctor", code=None)
        small.set_flags(memory_limit_bytes=None)
        small.start()
        wait_until(lambda: "was full" not in cairn("doctor", code=None), PATIENCE_SECONDS, "the end of the warning")


def test_little_history_beside_much_data_survives_elections(server):
    quota = 32 * MIB
    with AuthCluster(server, members=3, flags=[f"--quota-backend-bytes={quota}"]) as cluster:

        def put(key, value=b""):
            return despite_elections(lambda: cluster.root.KV.Put(key=key, value=value)).header.revision

        for number in range(82):
            put(b"large%d" % number, os.urandom(quota // 100))
        revisions = [put(b"small") for _ in range(20)]
        for leader in range(3):
            cluster.lead_from(leader)
            time.sleep(1.2)  # allowed-sleep: the guard looks every second, and must do nothing
        assert outcome(cluster.root.KV.Range, key=b"small", revision=revisions[0]) == OK


def test_the_history_of_a_team_with_a_quota_stops_only_that_team(server, cli):
    with AuthCluster(server, flags=[f"--quota-backend-bytes={16 * MIB}", "--auto-compaction-retention=1h"]) as cluster:
        kv = cluster.root.KV
        for team in ("shop/", "bank/"):
            Cairn(cli, "--endpoints", cluster.endpoints[0])("quota", "set", "keys", team, "1MiB")

        def rewrite():
            return outcome(kv.Put, key=b"shop/state", value=os.urandom(400_000))

        for _ in range(6):
            kv.Put(key=b"bank/state", value=os.urandom(400_000))
        outcomes = [rewrite() for _ in range(60)]
        assert outcomes[:25] == [OK] * 25
        assert 'keys "shop/" has' in outcomes[-1][1] and "of history" in outcomes[-1][1]
        for key in (b"bank/key", b"bank/key", b"other"):
            last = kv.Put(key=key).header.revision
        assert not cluster.root.Maintenance.Alarm().alarms
        kv.Compact(revision=last)
        wait_until(lambda: rewrite() == OK, PATIENCE_SECONDS, "room for the team")
