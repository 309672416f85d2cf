"""A cluster as its operator sees it: start from files, log lines, orderly stop, fail-over."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import threading
import time
import urllib.request

import grpc
import pytest
import yaml

from harness import Client, Cluster, wait_until
from harness.api import SOURCE_ROOT

pytestmark = pytest.mark.usefixtures("own_ports")

LINE = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z (debug|info |warn |error) [a-z].*$")


def line_with(member, *parts):
    """The first line of the member's log that has all parts, or None."""
    for line in member.log(1 << 20).splitlines():
        if all(part in line for part in parts):
            return line
    return None


def wait_for_line(member, *parts, timeout=30):
    return wait_until(lambda: line_with(member, *parts), timeout, f"{parts} in the log of {member.name}")


class Writer(threading.Thread):
    """Puts one after the other over all members; knows when each was acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.times = [time.monotonic()]
        self.values = set()
        self.stopping = threading.Event()

    def run(self):
        clients = [Client(self.cluster.api, endpoint) for endpoint in self.cluster.endpoints]
        number = at = 0
        while not self.stopping.is_set():
            number += 1
            key = b"gap-%d" % number
            try:
                clients[at].KV.Put(self.cluster.api.PutRequest(key=key, value=key), timeout=2)
                self.times.append(time.monotonic())
                self.values.add(key)
            except grpc.RpcError:
                at = (at + 1) % len(clients)
                self.stopping.wait(0.005)
        for client in clients:
            client.close()

    def wait_for_writes(self, count=20):
        begin = len(self.times)
        wait_until(lambda: len(self.times) >= begin + count, 20, "writes to be acknowledged")

    def longest_gap(self, since):
        times = [moment for moment in self.times if moment >= since]
        return max(after - before for before, after in zip([since, *times], times))

    def __enter__(self):
        self.start()
        self.wait_for_writes()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join(10)


def all_there(cluster, writer, member=0):
    with cluster.connect(member) as client:
        request = cluster.api.RangeRequest(key=b"gap-", range_end=b"gap.")
        found = {kv.key for kv in client.KV.Range(request, timeout=10).kvs}
    assert writer.values <= found, f"lost: {sorted(writer.values - found)[:5]}"


# --- Stop and fail-over ---


def test_sigterm_hands_leadership_over_and_ends_with_0(cluster):
    gaps = []
    with Writer(cluster) as writer:
        for _ in range(3):
            leader = cluster.leader()
            begun = time.monotonic()
            assert cluster.members[leader].terminate() == 0
            writer.wait_for_writes()
            gaps.append(writer.longest_gap(begun))
            assert line_with(cluster.members[leader], "stopping") and line_with(cluster.members[leader], "stopped")
            cluster.members[leader].start()
            cluster.wait_until_ready()
    print("longest time without a write around the SIGTERM of a leader [s]:", *(f"{gap:.3f}" for gap in gaps))
    all_there(cluster, writer)


@pytest.mark.default_times
def test_kill_of_the_leader_is_followed_by_another(cluster):
    gaps = []
    with Writer(cluster) as writer:
        for _ in range(5):
            leader = cluster.leader()
            begun = time.monotonic()
            cluster.members[leader].kill()
            writer.wait_for_writes()
            gaps.append(writer.longest_gap(begun))
            cluster.members[leader].start()
            cluster.wait_until_ready()
    print("longest time without a write around the kill -9 of a leader [s]:", *(f"{gap:.3f}" for gap in gaps))
    # Most of them: the machine itself may stand still in one.
    assert sorted(gaps)[len(gaps) // 2] < 5, gaps
    all_there(cluster, writer)


def test_sigterm_of_all_at_once_ends_all_with_0(cluster):
    for member in cluster.members:
        member.process.terminate()
    assert [member.process.wait(30) for member in cluster.members] == [0, 0, 0]


def test_sigterm_of_a_member_without_quorum_ends_it_with_0(cluster):
    cluster.members[0].kill()
    cluster.members[1].kill()
    assert cluster.members[2].terminate() == 0


def test_sigterm_with_calls_and_streams_open_ends_with_0(cluster):
    with cluster.connect(0) as client:
        watch = client.Watch.Watch(iter([cluster.api.WatchRequest(create_request={"key": b"a"})]))
        assert next(watch).created
        assert cluster.members[0].terminate() == 0
        with pytest.raises(grpc.RpcError) as ended:
            for _ in watch:
                pass
        # clientv3 goes on elsewhere after this code only.
        assert ended.value.code() == grpc.StatusCode.UNAVAILABLE


def test_sigterm_ends_idle_streams_while_it_waits_for_a_slow_write(server):
    """The write succeeds only if the streams end before the member's time for its calls is over."""
    with Cluster(server, flags=["--election-timeout=5000"]) as cluster, contextlib.ExitStack() as stack:
        stopping = (cluster.leader() + 1) % 3
        member = cluster.members[stopping]
        others = [each for each in cluster.members if each is not member]
        client = stack.enter_context(cluster.connect(stopping))
        channel = stack.enter_context(grpc.insecure_channel(member.endpoint))
        over = threading.Event()
        stack.callback(over.set)

        def open_stream(path, request):
            def requests():
                yield request
                over.wait()

            stream = channel.stream_stream(path)(requests(), timeout=60)
            next(stream)
            return stream

        lease = client.Lease.LeaseGrant(cluster.api.LeaseGrantRequest(TTL=600), timeout=30).ID
        renewal = cluster.api.LeaseKeepAliveRequest(ID=lease).SerializeToString()
        streams = [
            open_stream("/etcdserverpb.Lease/LeaseKeepAlive", renewal),
            open_stream("/grpc.health.v1.Health/Watch", b""),
            open_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", b""),
        ]
        for each in others:
            each.pause()
        put = client.KV.Put.future(cluster.api.PutRequest(key=b"a", value=b"slow"), timeout=60)
        client.KV.Range(cluster.api.RangeRequest(key=b"a", serializable=True), timeout=30)
        member.process.terminate()
        for stream in streams:
            with pytest.raises(grpc.RpcError) as ended:
                list(stream)
            assert ended.value.code() == grpc.StatusCode.UNAVAILABLE
        for each in others:
            each.resume()
        assert put.code() == grpc.StatusCode.OK
        assert member.process.wait(30) == 0


@pytest.mark.parametrize("gets_quorum", [True, False])
def test_sigterm_waits_for_a_slow_write_but_not_for_ever(server, gets_quorum):
    with Cluster(server, flags=["--election-timeout=5000"]) as cluster:
        stopping = (cluster.leader() + 1) % 3
        member = cluster.members[stopping]
        others = [each for each in cluster.members if each is not member]
        with cluster.connect(stopping) as client:
            client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=30)
            for each in others:
                each.pause()
            put = client.KV.Put.future(cluster.api.PutRequest(key=b"a", value=b"slow"), timeout=60)
            # Calls on one connection arrive in order. When this read returns, the member has received the put.
            client.KV.Range(cluster.api.RangeRequest(key=b"a", serializable=True), timeout=30)
            member.process.terminate()
            wait_for_line(member, "stopping")
            if gets_quorum:
                time.sleep(1.5)  # allowed-sleep: the others are slow
                for each in others:
                    each.resume()
            assert put.code() == (grpc.StatusCode.OK if gets_quorum else grpc.StatusCode.UNAVAILABLE)
            assert member.process.wait(30) == 0


def test_sigterm_lets_an_http_answer_under_way_come_whole(server):
    value = os.urandom(8 << 20)  # the kernel takes no more than half of it before somebody reads
    with Cluster(server, members=1, flags=[f"--max-request-bytes={10 << 20}"]) as cluster:
        member = cluster.members[0]
        port = int(member.endpoint.split(":")[1])
        put = urllib.request.Request(f"http://{member.endpoint}/kv/large", data=value, method="PUT")
        urllib.request.urlopen(put, timeout=30).close()

        def comes_whole():
            cluster.start()
            with urllib.request.urlopen(f"http://{member.endpoint}/kv/large", timeout=30) as answer:
                begin = answer.read(1)
                member.process.terminate()
                try:
                    wait_until(lambda: not ports_in_use([port]), 30, "the member to take no more connections")
                    return begin + answer.read() == value
                finally:
                    assert member.process.wait(30) == 0

        # Again if the machine stood still for longer than a member waits for its clients.
        wait_until(comes_whole, 60, "an answer to come whole")


# --- Logs ---


@pytest.mark.default_times
def test_log_tells_the_story_of_a_cluster(cluster):
    """Part by part: started and ready, elected, peer lost and back, slow request; one line a fact."""
    leader = cluster.leader()
    followers = [index for index in range(3) if index != leader]
    for member in cluster.members:
        wait_for_line(member, " info  starting ", f"name={member.name}", "version=", "data_dir=")
        wait_for_line(member, " info  ready to serve client requests ", f"client_urls=http://{member.endpoint}")
    wait_for_line(cluster.members[leader], " info  elected leader ", "term=")
    for index in followers:
        wait_for_line(cluster.members[index], " info  following leader ", f"leader=m{leader}", "term=")
    gone = followers[0]
    cluster.members[gone].kill()
    wait_for_line(cluster.members[leader], " warn  peer lost ", f"peer=m{gone}", "reason=")

    def put_slowly():
        """Nobody to agree with for a moment: the put takes its time, unless it is under way too late for that."""
        cluster.members[followers[1]].pause()
        with cluster.connect(leader) as client:
            put = client.KV.Put.future(cluster.api.PutRequest(key=b"slow"), timeout=10)
            threading.Event().wait(0.6)  # longer than what counts as slow
            cluster.members[followers[1]].resume()
            with contextlib.suppress(grpc.RpcError):
                put.result()
        return line_with(cluster.members[leader], " warn  slow request ", "method=/etcdserverpb.KV/Put", "took=")

    wait_until(put_slowly, 30, "a slow request in the log")
    wait_for_line(cluster.members[followers[1]], " warn  pause cause=host ", "took=", "no thread ran")
    cluster.members[gone].start()
    cluster.wait_until_ready()

    def is_back():
        _, _, since = cluster.members[leader].log(1 << 20).rpartition(f" warn  peer lost peer=m{gone} ")
        return f" info  peer connected peer=m{gone} " in since

    wait_until(is_back, 30, "the return of the member in the leader's log")
    for member in cluster.members:
        whole, _, _ = member.log(1 << 20).rpartition("\n")  # what follows is being written
        for line in whole.splitlines():
            assert LINE.match(line), f"no line of a log: {line!r}"


def test_log_in_json_is_an_object_a_line(server):
    with Cluster(server, members=1, flags=["--log-format=json"]) as cluster:
        assert cluster.members[0].terminate() == 0
        lines = [json.loads(line) for line in cluster.members[0].log(1 << 20).splitlines()]
        assert all({"ts", "level", "msg"} <= set(line) for line in lines)
        assert [line["name"] for line in lines if line["msg"] == "ready to serve client requests"] == ["m0"]


def test_log_level_leaves_out_what_is_below(server):
    with Cluster(server, members=1, flags=["--log-level=error"]) as cluster:
        assert cluster.members[0].log() == ""


def test_reader_of_the_log_that_stands_still_stops_nothing(server):
    """E24: a log sink that blocks must not hold up reads and writes, nor the end."""
    with Cluster(server, members=1, start=False) as cluster:
        member = cluster.members[0]
        read_end, write_end = os.pipe()
        os.set_blocking(write_end, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(write_end, bytes(4096))
        os.set_blocking(write_end, True)
        member.process = subprocess.Popen(member.command, stdin=subprocess.DEVNULL, stdout=write_end, stderr=write_end)
        os.close(write_end)
        try:
            cluster.wait_until_ready()
            with cluster.connect(0) as client:
                client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=10)
                client.KV.Range(cluster.api.RangeRequest(key=b"a"), timeout=10)
            assert member.terminate() == 0
        finally:
            member.kill()
            os.close(read_end)


def test_clients_leave_the_member_files_for_its_data(server):
    with Cluster(server, members=1, start=False) as cluster, contextlib.ExitStack() as opened:
        member = cluster.members[0]
        member.command = ["prlimit", "--nofile=512", *member.command]
        cluster.start()
        with cluster.connect(0) as client:
            client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=10)
            host, port = member.endpoint.split(":")
            for _ in range(600):
                opened.enter_context(socket.create_connection((host, int(port))))
            wait_for_line(member, "a client was turned away")
            for number in range(40):  # more than the log keeps in one file
                client.KV.Put(cluster.api.PutRequest(key=b"%d" % number, value=bytes(1 << 20)), timeout=30)
        assert member.running


# --- Files of deploy/ ---


def ports_in_use(ports):
    used = []
    for port in ports:
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                used.append(port)
    return used


@pytest.mark.parametrize("folder", ["three-members", "five-members"])
def test_cluster_starts_from_its_yaml_as_it_is(server, api, tmp_path, folder):
    files = sorted((SOURCE_ROOT / "deploy" / folder).glob("*.yaml"))
    settings = [yaml.safe_load(file.read_text()) for file in files]
    addresses = [re.search(r"127\.0\.0\.1:(\d+)", text).group(0) for each in settings
                 for text in (each["listen-client-urls"], each["listen-peer-urls"])]
    ports = [int(address.split(":")[1]) for address in addresses]
    # The kernel also lends ports above 32767 to clients, and a closed connection keeps its port for a minute.
    with contextlib.suppress(TimeoutError):
        wait_until(lambda: not ports_in_use(ports), 90, "free ports", 0.5)
    used = ports_in_use(ports)
    if used:
        pytest.skip(f"ports of deploy/{folder} are in use: {used}")
    processes = [subprocess.Popen(["setpriv", "--pdeathsig", "KILL", server, f"--config-file={file}"], cwd=tmp_path,
                                  stderr=subprocess.DEVNULL) for file in files]
    try:
        for endpoint in addresses[::2]:
            with Client(api, endpoint) as client:
                wait_until(lambda: client.KV.Put(api.PutRequest(key=b"yaml"), timeout=1), 30, f"a put to {endpoint}")
                members = client.Cluster.MemberList(api.MemberListRequest(), timeout=5).members
                assert len(members) == len(files)
        assert sorted(path.name for path in (tmp_path / "data").iterdir()) == [file.stem for file in files]
    finally:
        for process in processes:
            process.terminate()
        assert [process.wait(30) for process in processes] == [0] * len(processes)


def try_doors(offset):
    """As the script suggests it."""
    registry, consul = f"http://127.0.0.1:{8080 + offset}", f"http://127.0.0.1:{8500 + offset}"
    body = json.dumps({"name": "web", "address": "10.0.0.1:80"}).encode()
    urllib.request.urlopen(urllib.request.Request(f"{registry}/register", data=body), timeout=10).close()
    with urllib.request.urlopen(f"{registry}/discover/web", timeout=10) as found:
        assert json.load(found) == {"address": "10.0.0.1:80"}
    with urllib.request.urlopen(f"{consul}/v1/health/service/web", timeout=10) as found:
        assert json.load(found)[0]["Service"]["Port"] == 80
    command = ["dig", "+short", "@127.0.0.1", "-p", str(8600 + offset), "web.service.cairn", "SRV"]
    assert " 80 " in subprocess.run(command, capture_output=True, text=True, timeout=30).stdout


@pytest.mark.parametrize("members, offset", [(1, 0), (3, 0), (3, 300)])
def test_local_cluster_script_starts_and_stops(cli, server, tmp_path, members, offset):
    ports = [port + offset for port in (2379, 2380, 22379, 22380, 32379, 32380)]
    used = ports_in_use(ports)
    if used:
        pytest.skip(f"ports of deploy/local-cluster.sh are in use: {used}")
    (tmp_path / "deploy").mkdir()
    (tmp_path / "build").mkdir()
    shutil.copy(SOURCE_ROOT / "deploy" / "local-cluster.sh", tmp_path / "deploy")
    (tmp_path / "build" / "cairnd").symlink_to(pathlib.Path(server).resolve())
    (tmp_path / "build" / "cairn").symlink_to(pathlib.Path(cli).resolve())
    command = [str(tmp_path / "deploy" / "local-cluster.sh"), "--members", str(members)]
    if offset:
        command += ["--port-offset", str(offset)]
        cli = [cli, "--endpoints", f"127.0.0.1:{ports[0]}"]
    else:
        cli = [cli]
    doors = {port + offset: what for port, what in ((8080, "registry over HTTP"), (8500, "Consul's HTTP API"), (8600, "DNS"))}
    taken = ports_in_use(doors)
    for expected in (3, 4):  # the second run finds the data of the first
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as script:
            try:
                text = ""
                for line in script.stdout:
                    text += line
                    if "endpoint status" in line:
                        break
                for port, what in doors.items():
                    assert f"{what}: port {port} is taken" in text if port in taken else f"127.0.0.1:{port}" in text
                if not taken:
                    try_doors(offset)
                put = subprocess.run([*cli, "put", "greeting", "hello"], capture_output=True, text=True, timeout=10)
                assert put.returncode == 0, put
                got = subprocess.run([*cli, "-o", "json", "get", "greeting"], capture_output=True, text=True, timeout=10)
                assert json.loads(got.stdout)["kvs"][0]["version"] == expected - 2, got.stdout
            finally:
                script.send_signal(signal.SIGINT)
                rest = script.stdout.read()
            assert script.wait(30) == 0 and "stopping the cluster" in rest
    assert not ports_in_use(ports), "something still runs"


@pytest.mark.parametrize("arguments", [["5"], ["--members", "6"], ["--members"], ["--port-offset", "x"]])
def test_local_cluster_script_refuses_what_it_does_not_know(arguments):
    script = SOURCE_ROOT / "deploy" / "local-cluster.sh"
    ended = subprocess.run([script, *arguments], capture_output=True, text=True, timeout=10)
    assert ended.returncode == 2 and "usage: " in ended.stderr, ended


def test_run_refuses_what_it_does_not_know():
    for arguments in (["--no-such"], ["--members", "2"], ["--members"]):
        ended = subprocess.run([SOURCE_ROOT / "run", *arguments], capture_output=True, text=True, timeout=10)
        assert ended.returncode == 2 and "./run: " in ended.stderr, ended
    help_text = subprocess.run([SOURCE_ROOT / "run", "--help"], capture_output=True, text=True, timeout=10)
    assert help_text.returncode == 0
    for option in ("--members", "--port-offset", "--clean", "--build-only"):
        assert option in help_text.stdout
