"""Scrapes a member and an agent that use every feature, for the reference of metrics."""

import re

from harness import Cluster, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import Caller, add_user, ask_http, change, fixed_token
from harness.cluster import free_port
from harness.gossip import Pool
from harness.logins import SECONDS, client_of
from harness.receivers import Receiver, write_receivers
from harness.tls import TlsCluster


def families_in(text):
    """Returns the type, the help and the labels of each metric."""
    found = {}
    for name, meaning, kind in re.findall(r"^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)", text, re.M):
        series = re.findall(rf"^{name}(?:_bucket)?\{{(.*)\}} ", text, re.M)
        found[name] = kind, meaning, {label for each in series for label in re.findall(r'(\w+)="', each)} - {"le"}
    return found


def scrape_all(scrape, names):
    """Waits until the scrape has every name of the source, so that the page cannot lack a metric."""

    def whole():
        text = scrape()
        found = families_in(text)
        empty = [name for name in found if f"\n{name}" not in text]
        assert not empty, f"these metrics have no series, so their labels are unknown: {empty}"
        assert names <= found.keys(), f"use these features in {__file__}: {sorted(names - found.keys())}"
        return found

    return wait_until(whole, SECONDS, "all metrics", every=0.2)


def member_metrics(cairnd):
    sources = "".join(path.read_text() for path in (SOURCE_ROOT / "server").rglob("*.cc"))
    names = set(re.findall(r'[(,=]\s*"((?:cairn|etcd|grpc|process|os)_[a-z_]+)"[,;]\s*(?:const [^"]*)?"', sources))
    with TlsCluster(cairnd, 2, ["--election-timeout=5000"], start=False) as cluster:
        for member in cluster.members:
            member.command.append(write_receivers(cluster.directory, Receiver()))
            member.set_flags(
                listen_dns_urls=f"dns://127.0.0.1:{free_port()}",
                listen_zookeeper_urls=f"zks://127.0.0.1:{free_port()}",
                zookeeper_services_path="/services",
            )
        cluster.start()
        with Caller(cluster.endpoints[0], None, cluster.credentials()) as root:
            add_user(root, "root")
            fixed_token(root, "root", ttl_s=3 * 86400)
            change(root.KV.Put, key=b"key")
            change(root.Access.SetQuota, quota={"kind": "KIND_KEYS", "name": b"key", "bytes": 1 << 20})
            for number, is_copy in ((1, False), (2, True)):
                change(root.Admin.ReportBackup, id=number, place="here", warn_after_s=3600, is_copy=is_copy)
            # Only the leader knows how far the others are.
            return scrape_all(lambda: cluster.metrics_text(cluster.leader()), names)


def agent_metrics(cairnd, cairn):
    source = (SOURCE_ROOT / "client/agent/api/agent_metrics.cc").read_text()
    names = {f"cairn_agent_{name}" for name in re.findall(r'(?:Begin|Single)\(\s*"(\w+)"', source)}
    with Cluster(cairnd, 1) as cluster, Pool(cairn) as pool:
        agent = pool.add(start=False, endpoints=cluster.endpoints)
        template, target = agent.path / "template", agent.path / "target"
        template.write_text("{{key}}")
        client_of(cairn, cluster)("config", "set", "a/b/c", "key", "value")
        files = f"files: [{{config: a/b/c, template: {template}, target: {target}}}]"
        agent.write(f"watch: [web]\n{files}\nconsul: {{listen: '127.0.0.1:{free_port()}'}}\n")
        agent.start()
        return scrape_all(lambda: ask_http(f"127.0.0.1:{agent.port}", "GET", "/metrics")[2], names)
