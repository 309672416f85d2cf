"""Consul's blocking queries across a restore."""

import concurrent.futures

from harness.auth import AuthCluster
from harness.consul import ConsulApi
from harness.logins import Cairn


def test_a_query_that_has_seen_a_lost_change_returns_once(server, cli):
    with AuthCluster(server) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        member, consul = cluster.members[0], ConsulApi(cluster.endpoints[0])
        saved, new = cluster.directory / "saved.db", cluster.directory / "new"
        consul.put("kv/color", b"old")
        consul.register("web", ID="old")
        Cairn(cli, "--endpoints", member.endpoint)("snapshot", "save", saved)
        consul.put("kv/color", b"lost")
        consul.put("kv/added", b"lost")
        consul.register("web", ID="lost")
        session = consul.session()
        paths = ["kv/color?", "kv/added?", "kv/?recurse&", "health/service/web?", f"session/info/{session}?"]
        seen = {path: consul.ask("GET", path).index for path in paths}
        member.terminate()
        plan = ["--data-dir", new, "--name=m0", f"--initial-cluster=m0={member.flag('initial-advertise-peer-urls')}"]
        assert "Consul's clients must register again" in Cairn(cli)("snapshot", "restore", saved, *plan)
        member.set_flags(data_dir=new)
        member.start()
        cluster.wait_until_ready()

        indexes = {path: consul.ask("GET", f"{path}index={seen[path]}&wait=10m").index for path in paths}
        assert all(indexes[path] > seen[path] for path in paths)
        again = pool.submit(consul.get, f"kv/color?index={indexes['kv/color?']}&wait=10m")
        assert concurrent.futures.wait([again], timeout=0.3).not_done
        consul.put("kv/color", b"new")
        assert again.result()[0]["Value"] == "bmV3"
