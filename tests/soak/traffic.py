"""One round of traffic for each API. A round checks its answers, and removes what it has created or lets it expire.

Every round has a new name and new connections, so anything that a member keeps for a name or a client piles up.
"""

import base64
import contextlib
import json
import os
import random
import socket
import struct
import subprocess
import time

from harness import find_build_directory, wait_until
from harness import xds as ads
from harness import zookeeper as zk
from harness.auth import Caller, ask_http, send_http
from harness.eureka import Eureka
from harness.logins import Cairn

PATIENCE = 20
CLI = find_build_directory() / "cairn"


def connect(member):
    caller = Caller(member.endpoint)
    caller.deadline_seconds = PATIENCE
    return caller


def http(member, method, target, body=None, port=None, **headers):
    status, answer_headers, text = ask_http(member.ports.get(port, member.endpoint), method, target, body, headers)
    assert status < 300, f"{method} {target}: {status} {text}"
    return text, answer_headers


@contextlib.contextmanager
def following(method, **fields):
    stream = method.stream(**fields)
    try:
        next(stream)
        yield stream
    finally:
        stream.cancel()


@contextlib.contextmanager
def short_lived_service(member, name, **fields):
    """Its instance expires by itself, also if the round fails."""
    with connect(member) as caller:
        ads.register(caller, name, "a", 8080, ttl_s=10, remove_after_s=1, **fields)
        yield caller


@contextlib.contextmanager
def short_lived_configuration(member, namespace):
    with connect(member) as caller:
        caller.Config.Publish(namespace=namespace, edit={"set": [{"key": "pool", "value": "first"}]})
        yield caller
        caller.Config.DeleteConfig(namespace=namespace, despite_clients=True)


def etcd(member, name):
    key = name.encode()
    with connect(member) as caller, following(caller.Watch.Watch, create_request={"key": key}) as watch:
        lease = caller.Lease.LeaseGrant(TTL=10).ID
        value = os.urandom(50_000)
        caller.KV.Txn(success=[{"request_put": {"key": key, "value": value, "lease": lease}}])
        assert next(watch).events[0].kv.value == caller.KV.Range(key=key).kvs[0].value == value
        assert caller.Lease.LeaseKeepAlive(ID=lease).TTL == 10
        caller.Lock.Lock(name=key, lease=lease)
        caller.Election.Campaign(name=key + b"-election", lease=lease, value=key)
        if random.random() < 0.5:
            caller.Lease.LeaseRevoke(ID=lease)


def keys_over_http(member, name):
    lease = json.loads(http(member, "POST", "/v3/lease/grant", {"TTL": 10})[0])["ID"]
    with contextlib.closing(send_http(member.endpoint, "GET", f"/kv/{name}?watch")) as watch:
        events = watch.getresponse()
        key = base64.b64encode(name.encode()).decode()
        http(member, "POST", "/v3/kv/put", {"key": key, "value": key, "lease": lease})
        assert any(b"put" in line for line in events)
    assert http(member, "GET", f"/kv/{name}")[0] == name


def etcd_v2(member, name):
    http(member, "PUT", f"/v2/keys/{name}?value={name}&ttl=10")
    assert json.loads(http(member, "GET", f"/v2/keys/{name}?quorum=true")[0])["node"]["value"] == name


def registry(member, name):
    instances = [
        ads.instance(name, f"i{number}", 1000 + number, ttl_s=10, remove_after_s=1, metadata={"round": name})
        for number in range(100)
    ]
    ids = [{"service": name, "id": instance["id"]} for instance in instances]
    with connect(member) as caller, following(caller.Registry.Watch, service=name) as watch:
        ads.register_all(caller, instances)
        next(watch)
        assert not caller.Registry.Heartbeat(heartbeats=[{"instance": each} for each in ids]).not_found
        assert len(caller.Registry.Discover(service=name).instances) == len(instances)
        http(member, "GET", f"/discover/{name}")
        caller.Registry.Deregister(instances=ids[1:])


def health_checks(member, name):
    """A member checks its own port."""
    port = int(member.endpoint.rpartition(":")[2])
    check = {"HTTP": f"http://127.0.0.1:{port}/livez", "Interval": "1s"}
    http(member, "PUT", "/v1/agent/service/register", {"Name": name, "Address": "127.0.0.1", "Check": check}, "consul")
    wait_until(lambda: name in http(member, "GET", f"/v1/health/service/{name}?passing")[0], PATIENCE, "a check", 0.5)
    http(member, "PUT", f"/v1/agent/service/deregister/{name}", port="consul")


def consul(member, name):
    def call(method, path, body=None):
        return http(member, method, f"/v1/{path}", body, "consul")

    service = {"Name": name, "Port": 80, "Check": {"TTL": "10s", "DeregisterCriticalServiceAfter": "1m"}}
    call("PUT", "agent/service/register", service)
    index = call("GET", f"health/service/{name}")[1]["X-Consul-Index"]
    call("PUT", f"agent/check/pass/service:{name}")
    assert name in call("GET", f"health/service/{name}?passing&index={index}&wait=5s")[0]
    session = json.loads(call("PUT", "session/create", {"TTL": "10s", "Behavior": "delete", "LockDelay": "1s"})[0])
    assert call("PUT", f"kv/{name}?acquire={session['ID']}", name)[0].strip() == "true"
    index = call("GET", f"kv/{name}?recurse")[1]["X-Consul-Index"]
    call("GET", f"kv/{name}?index={index}&wait=100ms")
    assert name in call("GET", "catalog/services")[0]
    call("PUT", f"agent/service/deregister/{name}")


def zookeeper(member, name):
    with zk.Client(member.zookeeper, timeout_ms=4000) as client:
        client.do(zk.create(f"/{name}", b"1", mode=zk.EPHEMERAL))
        client.do(zk.get(f"/{name}", watch=True))
        client.do(zk.multi(zk.check(f"/{name}", 0), zk.set_data(f"/{name}", b"2")))
        assert client.take_events() == [(zk.CHANGED, f"/{name}")]
        client.call(zk.exists(f"/{name}-never", watch=True))
        if random.random() < 0.5:
            client.call(zk.close_session())


def eureka(member, name):
    api = Eureka(member)
    api.register(name, "a", leaseInfo={"durationInSecs": 10})
    assert api.status("PUT", f"apps/{name}/a") == 200
    wait_until(lambda: (name.upper(), "a") in api.listed("apps/delta")[0], PATIENCE, "the delta", 0.5)
    api.xml("apps")
    assert api.status("DELETE", f"apps/{name}/a") == 200


def spring(member, name):
    with short_lived_configuration(member, f"soak/prod/{name}"):
        assert "first" in http(member, "GET", f"/soak/{name}/prod", port="spring-config")[0]


def xds(member, name):
    with ads.Ads(member.endpoint, id=name) as stream, short_lived_service(member, name):
        stream.request(ads.EDS, [f"default/{name}"])
        while not any(assignment.endpoints for assignment in stream.receive(ads.EDS)):
            stream.request(ads.EDS)


def dns(member, name):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in (name, "service", "cairn", ""))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack(">2H", 1, 1)
    address = ("127.0.0.1", int(member.ports["dns"].rpartition(":")[2]))

    def is_answered(kind, prefix):
        with socket.socket(type=kind) as link:
            link.settimeout(PATIENCE)
            link.connect(address)
            link.send(prefix + question)
            return socket.inet_aton("10.1.2.3") in link.recv(4096)

    with short_lived_service(member, name, address="10.1.2.3"):
        wait_until(lambda: is_answered(socket.SOCK_DGRAM, b""), PATIENCE, "the address", 0.2)
        assert is_answered(socket.SOCK_STREAM, struct.pack(">H", len(question)))


def configuration(member, name):
    namespace = f"soak/prod/{name}"
    with short_lived_configuration(member, namespace) as caller:
        with following(caller.Config.WatchConfig, namespace=namespace, client={"id": name}) as watch:
            caller.Config.Publish(namespace=namespace, edit={"set": [{"key": "pool", "value": name}]})
            assert any(name in str(response) for response in watch)
        assert name in http(member, "GET", f"/v1/config/export?namespace={namespace}")[0]


def rollouts(member, name):
    """Two clients apply the release or reject it."""
    namespace, report = f"soak/prod/{name}", random.choice(["applied", "rejected"])
    cairn = Cairn(CLI, "--endpoints", member.endpoint, f"--timeout={PATIENCE}s")
    with short_lived_configuration(member, namespace), contextlib.ExitStack() as stack:
        for number in range(2):
            watch = ["config", "watch", namespace, "--id", f"{name}-{number}", "--report", report]
            command = ["setpriv", "--pdeathsig", "KILL", *cairn.command, *watch]
            client = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT))
            stack.callback(client.terminate)
        wait_until(lambda: cairn("config", "clients", namespace).count(f"{name}-") == 2, PATIENCE, "the clients", 0.2)
        cairn("config", "set", namespace, "pool", "second", "--draft", "next")
        start = ["config", "rollout", "start", namespace, "next", "--bake", "1s", "--watch"]
        cairn(*start, code=0 if report == "applied" else 3)


def users(member, name):
    with connect(member) as caller:
        caller.Auth.RoleAdd(name=name)
        caller.Auth.UserAdd(name=name, password=name)
        caller.Auth.UserGrantRole(user=name, role=name)
        caller.Auth.UserDelete(name=name)
        caller.Auth.RoleDelete(role=name)


def monitoring(member, name):
    """Makes the calls of Prometheus and of the console, and takes a snapshot now and then."""
    assert "cairn_raft" in http(member, "GET", "/metrics")[0]
    http(member, "GET", "/console/")
    http(member, "POST", "/cairn.v1.Overview/GetOverview", {})
    Cairn(CLI, "--endpoints", member.endpoint)("events", "--since", "1m", name, code=3)  # The search finds nothing.
    if random.random() < 0.1:
        with connect(member) as caller:
            assert sum(len(part.blob) for part in caller.Maintenance.Snapshot.stream())


def remove_leftovers(member, _name):
    """Removes what failed rounds have left, unless it expires by itself. A name has its time after the last dash."""

    def is_old(text):
        kind, _, stamp = text.rpartition("-")
        return kind and stamp.isdigit() and time.time_ns() - int(stamp) > 3 * PATIENCE * 10**9

    cairn = Cairn(CLI, "--endpoints", member.endpoint)
    for namespace in filter(is_old, cairn("config", "list", "soak/").split()):
        cairn("config", "rollout", "abort", namespace, code=None)
        cairn("config", "delete", namespace, "--yes")
    for service in filter(is_old, json.loads(http(member, "GET", "/v1/catalog/services")[0])):
        ask_http(member.endpoint, "DELETE", f"/unregister/{service}")
    with connect(member) as caller:
        for user in filter(is_old, caller.Auth.UserList().users):
            caller.Auth.UserDelete(name=user)
        for role in filter(is_old, caller.Auth.RoleList().roles):
            caller.Auth.RoleDelete(role=role)


# Each kind of round has a thread, which pauses for so many seconds between two rounds.
PAUSES = {
    etcd: 0.2,
    keys_over_http: 0.5,
    etcd_v2: 0.5,
    registry: 0.5,
    health_checks: 1,
    consul: 0.5,
    zookeeper: 0.3,
    eureka: 1,
    spring: 1,
    xds: 1,
    dns: 0.5,
    configuration: 0.5,
    rollouts: 1,
    users: 2,
    monitoring: 2,
    remove_leftovers: 10,
}
