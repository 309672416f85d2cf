"""Measures logins and many connections. Each measure returns numbers by name."""

import subprocess
import time

from .cluster import Cluster
from .measures import KIB, Plan
from .operations import _during

Results = dict[str, float]


def login(cluster: Cluster, plan: Plan) -> Results:
    """Logs in at full speed, then 1,000 times a second beside steady puts, then with a wrong password."""
    cached = cluster.load.run("login", seconds=plan.seconds, outstanding=16)
    results: Results = {
        "per_second": cached["per_second"],
        "server_cpu_us": cached["server_cpu_us"],
    }
    # A server that hashes each password cannot reach the rate, and its backlog would stop the puts.
    if cached["per_second"] >= 1000:
        results |= _during(cluster, plan, lambda: _paced_logins(cluster, plan))
    # cairn blocks an address after ten failed logins.
    hashed = cluster.load.run("login-wrong", operations=10, connections=1, outstanding=1)
    return results | {"hash_cpu_ms": hashed["server_cpu_us"] / 1000}


def _paced_logins(cluster: Cluster, plan: Plan) -> Results:
    return {"paced_per_second": cluster.load.run("login", rate=1000, seconds=plan.seconds)["per_second"]}


def connect(cluster: Cluster, plan: Plan) -> Results:
    """Each client connects, makes one get and closes its connection."""
    results: Results = cluster.load.run("connect", connections=plan.connections // 2)
    results["per_core_second"] = 1e6 / max(results["server_cpu_us"], 1)
    return results


def idle_connections(cluster: Cluster, plan: Plan) -> Results:
    """Measures the memory of connections that have made one get and are silent since."""
    before = sum(cluster.resident_bytes())
    command = cluster.load.command("hold", connections=plan.connections)
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout is not None
        line = holder.stdout.readline()
        time.sleep(plan.settle_seconds)
        after = sum(cluster.resident_bytes())
        holder.communicate()
    if line.strip() != "ready" or holder.returncode != 0:
        raise RuntimeError("the connections could not be held")
    return {"kib_per_connection": (after - before) / plan.connections / KIB}


def reconnect(cluster: Cluster, plan: Plan) -> Results:
    """Kills a follower that has all clients. The clients then connect to the other members at once."""
    victim = (cluster.leader() + 1) % len(cluster.endpoints)
    others = [endpoint for i, endpoint in enumerate(cluster.endpoints) if i != victim]
    term = cluster.client(others).run("status")["term"]
    crowd = cluster.client([cluster.endpoints[victim], *others])
    results: Results = crowd.run("reconnect", connections=plan.connections, kill_pid=cluster.pid(victim))
    results["elections"] = cluster.client(others).run("status")["term"] - term
    return results
