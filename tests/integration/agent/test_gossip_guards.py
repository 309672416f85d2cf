"""What an agent that gossips refuses: bad datagrams, web pages, bad requests and bad files."""

import random
import shutil
import socket
import subprocess

import pytest
from harness import wait_until
from harness.agent import SECONDS
from harness.cluster import free_port
from harness.gossip import new_key

WEB = {"name": "web", "address": "10.0.0.7:80"}


def udp_socket(port=0):
    result = socket.socket(type=socket.SOCK_DGRAM)
    result.bind(("127.0.0.1", port))
    result.settimeout(SECONDS)
    return result


def test_a_wrong_key_a_replay_and_garbage_get_no_answer(pool):
    # The test owns the agent's advertised address, as a port forwarder would, and so sees what is sent to it.
    agent = pool.add(start=False)
    real = ("127.0.0.1", free_port())
    agent.listen = f"{real[0]}:{real[1]}"
    agent.write()
    agent.start()
    datagrams = []
    for key in new_key(pool.cli), pool.key:
        with udp_socket(agent.gossip_port) as forwarder:
            sender = pool.add(key=key)
            datagrams.append(forwarder.recv(2000))
            sender.process.kill()
            sender.process.wait()
    with_wrong_key, valid = datagrams

    def send(datagram, counter):
        before = agent.report()[counter]
        with udp_socket() as source:
            source.sendto(datagram, real)
        wait_until(lambda: agent.report()[counter] == before + 1, SECONDS, counter, every=0.001)

    send(valid, "received_datagrams")
    assert agent.report()["sent_datagrams"] == 1
    send(valid, "replayed_datagrams")
    generator = random.Random(1)
    garbage = [b"\1" + generator.randbytes(generator.randrange(1500)) for _ in range(100)]
    for datagram in with_wrong_key, b"", valid[:-1], valid + b"\0", valid * 500, *garbage:
        send(datagram, "unreadable_datagrams")
    assert agent.report()["sent_datagrams"] == 1
    assert agent.members() == {agent.address: "alive"}
    assert agent.log().count("a datagram cannot be read") == 1


def test_a_web_page_can_neither_register_nor_read(pool):
    agent = pool.add()
    agent.register("db", "10.0.0.9")
    for headers in {"Origin": "https://shop.example"}, {"Sec-Fetch-Site": "cross-site"}, {"Origin": "null"}:
        assert agent.call("POST", "/register", WEB, {**headers, "Content-Type": "text/plain"})[0] == 403
        assert agent.call("DELETE", "/unregister/db", None, headers)[0] == 403
    rebound = {"Host": f"shop.example:{agent.port}", "User-Agent": "Mozilla/5.0"}
    assert agent.call("POST", "/register", WEB, {**rebound, "Sec-Fetch-Site": "same-origin"})[0] == 403
    assert agent.call("GET", "/discover/db", None, rebound)[0] == 403
    assert agent.call("GET", "/discover/db", None, {"User-Agent": "Mozilla/5.0", "Sec-Fetch-Site": "none"})[0] == 200
    assert [service["service"] for service in agent.get("/health")["services"]] == ["db"]


def test_bad_requests_change_nothing(pool):
    agent = pool.add("services: [{service: db, address: 10.0.0.9}]")
    agent.register("api", "10.0.0.8")
    for body, status, words in [
        ("", 400, "JSON"),
        ("name=web", 400, "not JSON"),
        ("[" * 10_000, 400, "not JSON"),
        ([WEB], 400, "not a JSON object"),
        ({"address": "a"}, 400, "needs name"),
        ({"name": "web", "address": "a:0"}, 400, "address"),
        ({"name": "web", "address": 'a;}$(b)"#:80'}, 400, "nor a host name"),
        ({**WEB, "zone": "a\nb"}, 400, "zone"),
        ({**WEB, "state": "fine"}, 400, "draining"),
        ({**WEB, "ttl": "10s"}, 400, "ends with its agent"),
        ({**WEB, "wieght": 2}, 400, "wieght"),
        ({**WEB, "checks": [{"command": ["true"]}]}, 400, "cannot add a command"),
        ({"name": "db", "address": "10.0.0.9"}, 409, "agent's file"),
    ]:
        got, answer, _ = agent.call("POST", "/register", body)
        assert (got, words in answer["message"]) == (status, True), answer
    assert agent.call("POST", "/register", None, {"Content-Length": "100000"})[0] == 413
    for query in "?address=", "?adress=10.0.0.1":
        assert agent.call("DELETE", f"/unregister/api{query}")[0] == 400
    assert agent.call("GET", "/v1/registry/discover?service=db&min_revision=5")[0] == 400
    assert [service["service"] for service in agent.get("/health")["services"]] == ["api", "db"]


def test_a_registration_that_cannot_be_stored_is_refused(pool):
    agent = pool.add()
    shutil.rmtree(agent.path / "snapshots")
    assert agent.call("POST", "/register", WEB)[0] == 503
    assert agent.get("/health")["services"] == []


def test_damaged_registrations_stop_the_start(pool):
    agent = pool.add()
    agent.register(**WEB)
    agent.stop()
    stored = agent.path / "snapshots" / "registrations.gossip"
    stored.write_bytes(stored.read_bytes()[:-3])
    command = [agent.cli, "agent", "--config", agent.file]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=SECONDS)
    assert done.returncode == 1
    assert "register its instances again" in done.stderr


GOSSIP = "cluster: none\ngossip: {listen: 10.0.0.7, key-file: KEY}\n"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("cluster: none", "needs gossip"),
        (GOSSIP.replace("cluster: none", "cluster: prod"), "write none"),
        (GOSSIP.replace(", key-file: KEY", ""), "cairn gossip keygen"),
        (GOSSIP.replace("KEY", "/dev/null"), "holds no key"),
        (GOSSIP.replace("KEY", "KEY.missing"), "cannot read"),
        (GOSSIP.replace("10.0.0.7", "0.0.0.0, advertise: 0.0.0.0"), "cannot send to 0.0.0.0"),
        (GOSSIP.replace("10.0.0.7", "10.0.0.7, interface: eth0"), "leave one out"),
        ("services: [{service: a, address: ':80'}]", "needs gossip"),
        (GOSSIP + "services: [{service: a, address: b, remove-after: 5s}]", "failure of a check"),
        (GOSSIP.replace("10.0.0.7", "myhost"), "write an IP address"),
        (GOSSIP + "services: [{service: a, address: b, ttl: 5s}]", "no effect"),
        (GOSSIP + "services: [{service: a, address: b, metadata: {m: " + "x" * 17_000 + "}}]", "gossip carries"),
        (GOSSIP + "files: [{config: a/b/c, template: /dev/null, target: /x}]", "needs a cluster"),
        (GOSSIP + "dns-domain: site", "together with dns"),
    ],
    ids=lambda value: value[-20:],
)
def test_a_wrong_file_is_explained(pool, text, words):
    agent = pool.add(start=False)
    agent.file.write_text(text.replace("KEY", str(agent.key_file)))
    command = [agent.cli, "agent", "--check", "--config", agent.file]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=SECONDS)
    assert done.returncode == 2
    assert words in done.stderr
