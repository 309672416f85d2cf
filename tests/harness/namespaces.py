"""Members each in a network namespace of its own, and what can be done to the network between them. Needs root.

The test itself enters a namespace first (`enter_own_namespace`), where a bridge joins all; it is at the bridge's address, so
clients reach every member whatever is cut between members. Nothing has a name outside: when the test ends, however it ends,
the kernel removes all of it. Rules are nftables' of the member's own namespace, dropping packets, so connections stay open and silent, as
they do when a cable is pulled. Delay needs /dev/net/tun; without it `delay` answers False and nothing is delayed.
"""

import contextlib
import ctypes
import os
import pathlib
import shutil
import subprocess
import sys

from . import detour
from .cluster import Cluster, Member, free_port
from .waiting import wait_until

SUBNET = "10.77.0"
BRIDGE = "members"
INSIDE = "CAIRN_TEST_OWN_NETWORK"


def available():
    """Why namespaces cannot be made here; None: they can."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    for program in ("ip", "nft", "nsenter", "unshare"):
        if shutil.which(program) is None:
            return f"{program} is not installed"
    if _run("unshare", "--net", "true", check=False).returncode != 0:
        return "network namespaces need the capability CAP_SYS_ADMIN"
    return None


def enter_own_namespace():
    """Starts this program anew in a network namespace of its own; returns there."""
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])
    _run("ip", "link", "set", "lo", "up")


def enter_own_network():
    """Moves this thread into a new network namespace. Threads and programs that it starts afterwards follow."""
    if ctypes.CDLL(None, use_errno=True).unshare(detour.CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "no network namespace")
    _run("ip", "link", "set", "lo", "up")


def _run(*command, check=True, **more):
    return subprocess.run(command, check=check, capture_output=True, text=True, **more)


class NamespacedMember(Member):
    """`rules`: packets from (and to) which other members are lost."""

    def __init__(self, name, command, address, client_port, log_path, namespace):
        super().__init__(name, ["nsenter", f"--net={namespace}", *command], client_port, log_path)
        self.endpoint = f"{address}:{client_port}"
        self.address = address
        self.namespace = namespace

    def _inside(self, *command, **more):
        return _run("nsenter", f"--net={self.namespace}", *command, **more)

    def drop(self, incoming=(), outgoing=(), loss_permille=0, peers=()):
        """Replaces all rules: nothing comes from `incoming`, nothing leaves to `outgoing` (addresses), and of what comes from
        `peers` so many packets in a thousand are lost."""
        script = "table inet faults\ndelete table inet faults\ntable inet faults {\n chain in { type filter hook input priority 0;\n"
        script += "".join(f"  ip saddr {address} drop\n" for address in incoming)
        if loss_permille:
            for address in peers:
                script += f"  ip saddr {address} numgen random mod 1000 < {loss_permille} drop\n"
        script += " }\n chain out { type filter hook output priority 0;\n"
        script += "".join(f"  ip daddr {address} drop\n" for address in outgoing)
        self._inside("nft", "-f", "-", input=script + " }\n}\n")

    def connect_seconds(self, address, port):
        """How long a connection from this member's place to another's takes: the way there and back."""
        script = f"import socket, time; t = time.monotonic(); socket.create_connection(('{address}', {port}), 30); print(time.monotonic() - t)"
        return float(self._inside(sys.executable, "-c", script).stdout)


class NamespacedCluster(Cluster):
    """A Cluster whose members have addresses of their own; heals the network and removes the namespaces at the end."""

    def __init__(self, program, members=3, flags=(), api=None, start=True, disk_mib=0):
        self.disk_mib = disk_mib
        self._holders, self._mounts, self._detour = [], [], None
        super().__init__(program, members, flags, api, start)

    def _describe(self, count, flags):
        _run("ip", "link", "add", BRIDGE, "type", "bridge")
        _run("ip", "address", "add", f"{SUBNET}.254/24", "dev", BRIDGE)
        _run("ip", "link", "set", BRIDGE, "up")
        client_port, peer_port = free_port(), free_port()
        addresses = [f"{SUBNET}.{i + 1}" for i in range(count)]
        initial = ",".join(f"m{i}=http://{address}:{peer_port}" for i, address in enumerate(addresses))
        members = []
        for i, address in enumerate(addresses):
            namespace = self._make_namespace(i, address)
            data = self.directory / f"m{i}"
            if self.disk_mib:
                data.mkdir()
                _run("mount", "-t", "tmpfs", "-o", f"size={self.disk_mib}m", "tmpfs", str(data))
                self._mounts.append(data)
            client_url, peer_url = f"http://{address}:{client_port}", f"http://{address}:{peer_port}"
            command = [
                self.program, f"--name=m{i}", f"--data-dir={data}/data", f"--listen-client-urls={client_url}",
                f"--advertise-client-urls={client_url}", f"--listen-peer-urls={peer_url}",
                f"--initial-advertise-peer-urls={peer_url}", f"--initial-cluster={initial}",
                "--initial-cluster-state=new", f"--initial-cluster-token={self.directory.name}", *flags,
            ]  # fmt: skip
            if not self.is_etcd:
                command.append("--insecure-listen")
            members.append(NamespacedMember(f"m{i}", command, address, client_port, self.directory / f"m{i}.log", namespace))
        return members

    def _make_namespace(self, i, address):
        """The path of a namespace that lives as long as a process that does nothing."""
        holder = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sleep", "infinity"])
        self._holders.append(holder)
        namespace = f"/proc/{holder.pid}/ns/net"
        ours = os.readlink("/proc/self/ns/net")
        wait_until(lambda: os.readlink(namespace) != ours, 10, "the member's namespace", every=0.002)
        outside = f"to-m{i}"
        _run("ip", "link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", str(holder.pid))
        _run("ip", "link", "set", outside, "master", BRIDGE, "up")
        for command in (["link", "set", "lo", "up"], ["address", "add", f"{address}/24", "dev", "eth0"],
                        ["link", "set", "eth0", "up"]):
            _run("nsenter", f"--net={namespace}", "ip", *command)
        return namespace

    def data_of(self, member):
        return pathlib.Path(self._flag(member, "data-dir")).parent

    def others(self, member):
        return [other for other in self.members if other is not member]

    def cut_off(self, member, incoming=True, outgoing=True):
        """Nothing reaches `member` from the other members, nothing leaves it to them, or only one of the two."""
        addresses = [other.address for other in self.others(member)]
        member.drop(addresses if incoming else (), addresses if outgoing else ())

    def split(self, one_side):
        """The members of `one_side` and the rest do not hear each other."""
        inside = [member.address for member in one_side]
        outside = [member.address for member in self.members if member not in one_side]
        for member in self.members:
            unheard = outside if member in one_side else inside
            member.drop(unheard, unheard)

    def lose(self, permille):
        for member in self.members:
            member.drop(loss_permille=permille, peers=[other.address for other in self.others(member)])

    def delay(self, milliseconds, jitter=0):
        """What each member sends to the others comes so much later (`milliseconds`: one for each). False: not possible here."""
        if not os.path.exists("/dev/net/tun"):
            return False
        self._end_detour()
        ends = [f"{member.namespace},{member.address},{late},{jitter}"
                for member, late in zip(self.members, milliseconds, strict=True)]
        self._detour = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", sys.executable, detour.__file__, *ends],
                                        stdout=subprocess.PIPE, text=True)
        assert self._detour.stdout.readline() == "ready\n", "no detour"
        there, back = self.members[:2]
        port = int(self._flag(back, "listen-peer-urls").rpartition(":")[2])
        took = there.connect_seconds(back.address, port)
        assert took * 1000 >= sum(milliseconds[:2]), f"{took:.3f} s for a way that is to take {milliseconds[:2]} ms"
        return True

    def _end_detour(self):
        if self._detour is not None:
            self._detour.kill()
            self._detour.communicate()
            self._detour = None

    def heal(self):
        for member in self.members:
            member.drop()
        self._end_detour()

    def close(self):
        for member in self.members:
            with contextlib.suppress(subprocess.TimeoutExpired):
                member.kill()
        self._end_detour()
        for mount in self._mounts:
            _run("umount", str(mount), check=False)
        self._mounts.clear()
        super().close()
        for i, holder in enumerate(self._holders):
            # A connection that cannot close keeps the namespace and its link for minutes.
            _run("ip", "link", "del", f"to-m{i}", check=False)
            holder.kill()
            holder.wait()
        self._holders.clear()
        _run("ip", "link", "del", BRIDGE, check=False)
