"""etcd's programs, clusters that start from a snapshot, and everything that clients can read of a cluster."""

import dataclasses
import os
import pathlib
import shutil
import subprocess

from .auth import PATIENCE_SECONDS, READ, READWRITE, Caller, add_user, apis, change
from .cluster import Cluster
from .waiting import wait_until

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
LEASE, EMPTY_LEASE = 0x1234, 2**63 - 1


@dataclasses.dataclass
class EtcdPrograms:
    server: str
    etcdutl: str


def find_etcd():
    """Returns the programs in CAIRN_ETCD_DIR or else the installed ones, or None if that folder lacks them."""
    folder = os.environ.get("CAIRN_ETCD_DIR")
    server, etcdutl = (shutil.which(name, path=folder) for name in ("etcd", "etcdutl"))
    if folder is None:
        return EtcdPrograms(server, etcdutl or shutil.which("etcdctl"))  # etcd 3.4 has no etcdutl.
    return EtcdPrograms(server, etcdutl) if server and etcdutl else None


def run(*command, code=0, cwd=None):
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False, cwd=cwd)
    assert done.returncode == code, f"{command} ended with {done.returncode}\n{done.stdout}{done.stderr}"
    return done


class MovingCluster(Cluster):
    """Members of etcd or cairn that are not started yet. `root` logs in if authentication is on."""

    def __init__(self, program, members=1, flags=()):
        super().__init__(program, members, ["--bcrypt-cost=4", *flags], api=apis()[0], start=False)
        self.callers = [Caller(endpoint) for endpoint in self.endpoints]
        self.root = self.callers[0]
        self.has_auth = False

    def start(self):
        for member in self.members:
            if not member.running:
                member.start()
        for caller in self.callers:
            wait_until(lambda caller=caller: self._answers(caller), PATIENCE_SECONDS, "a linearizable read")
        return self

    def _answers(self, caller):
        if self.has_auth:
            caller.token = None
            caller.log_in("root")
        return caller.KV.Range(key=b"ready?")

    def enable_auth(self):
        add_user(self.root, "root")
        change(self.root.Auth.AuthEnable)
        self.has_auth = True
        self.root.log_in("root")

    def save(self, path):
        login = ["--user=root:password-of-root"] if self.has_auth else []
        run("etcdctl", f"--endpoints={self.endpoints[0]}", *login, "snapshot", "save", path)
        return pathlib.Path(path)

    def restore(self, program, path, *options, has_auth=False, code=0):
        """Runs the line of etcd's manual for each member, with `cairn` or etcdutl. Returns the last run."""
        self.has_auth = has_auth
        names = ("name", "data-dir", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls")
        for member in self.members:
            flags = [f"--{name}={member.flag(name)}" for name in names]
            done = run(program, "snapshot", "restore", path, *flags, *options, code=code)
        return done

    def close(self):
        for caller in self.callers:
            caller.close()
        super().close()


def put_many(caller, prefix, count, value=b"v"):
    for first in range(0, count, 100):
        keys = [b"%s%05d" % (prefix, number) for number in range(first, min(first + 100, count))]
        caller.KV.Txn(success=[{"request_put": {"key": key, "value": value}} for key in keys])


def write_history(caller):
    """Writes keys, leases and users, and compacts at a deletion. Returns the compact revision."""
    kv = caller.KV
    caller.Lease.LeaseGrant(ID=LEASE, TTL=3600)
    caller.Lease.LeaseGrant(ID=EMPTY_LEASE, TTL=7200)
    caller.Lease.LeaseGrant(ID=77, TTL=3600)
    for value in (b"1", b"2", b"3"):
        for key in (b"app/kept", b"again", b"gone/a", b"gone/b"):
            kv.Put(key=key, value=value)
    kv.DeleteRange(key=b"again")
    kv.Put(key=b"again", value=b"4")
    kv.Put(key=b"again", value=b"5")
    compacted = kv.DeleteRange(key=b"gone/", range_end=b"gone0").header.revision
    kv.Put(key=b"app/kept", value=b"4")
    kv.Put(key=b"gone/a", value=b"back")
    kv.Put(key=b"leased", value=b"v", lease=LEASE)
    kv.Put(key=b"revoked", value=b"v", lease=77)
    caller.Lease.LeaseRevoke(ID=77)
    kv.Put(key=b"\0\xff binary", value=bytes(range(256)) * 40)
    kv.Put(key=b"empty")
    put_many(caller, b"many/", 200, b"x" * 50)
    kv.Txn(success=[{"request_delete_range": {"key": b"many/00007"}}, {"request_put": {"key": b"app/kept"}}])
    kv.Put(key=b"last", value=b"v")
    kv.Compact(revision=compacted, physical=True)
    add_user(caller, "ann", (READWRITE, b"app/", b"app0"), (READ, b"again"))
    change(caller.Auth.UserAdd, name="robot", options={"no_password": True})
    return compacted


def keys_of(caller, revision=0):
    return list(caller.KV.Range(**ALL_KEYS, revision=revision).kvs)


def events_from(caller, revision):
    """Returns the events with their previous values, up to the newest put."""
    newest = max(kv.mod_revision for kv in keys_of(caller))
    responses = caller.Watch.Watch.stream(create_request={**ALL_KEYS, "start_revision": revision, "prev_kv": True})
    events = []
    for response in responses:
        assert not response.canceled, response
        events += response.events
        if events and events[-1].kv.mod_revision >= newest:
            break
    responses.cancel()
    return events


def revision_of(caller):
    return caller.KV.Range(key=b"any").header.revision


def present_of(caller):
    """Returns the keys, leases, users and roles."""
    leases = [caller.Lease.LeaseTimeToLive(ID=lease.ID, keys=True) for lease in caller.Lease.LeaseLeases().leases]
    auth = caller.Auth
    return {
        "keys": keys_of(caller),
        "leases": {lease.ID: (lease.grantedTTL, sorted(lease.keys)) for lease in leases},
        "users": {name: list(auth.UserGet(name=name).roles) for name in auth.UserList().users},
        # Newer versions of etcd show a permission for everything in role `root`.
        "roles": {name: list(auth.RoleGet(role=name).perm) for name in auth.RoleList().roles if name != "root"},
    }


def history_of(caller, compacted):
    """Returns the keys at every readable revision, and the events after the compact revision."""
    reads = {revision: keys_of(caller, revision) for revision in range(compacted, revision_of(caller) + 1)}
    return {"reads": reads, "events": events_from(caller, compacted + 1)}


def versions_after_a_put(caller):
    """Writes three keys of `write_history` again, and returns their create revisions and versions."""
    keys = (b"again", b"app/kept", b"gone/a")
    for key in keys:
        caller.KV.Put(key=key, value=b"new")
    return [(kv.create_revision, kv.version) for kv in keys_of(caller) if kv.key in keys]


def next_versions(present):
    """Returns what `versions_after_a_put` must give."""
    return [
        (kv.create_revision, kv.version + 1) for kv in present["keys"] if kv.key in (b"again", b"app/kept", b"gone/a")
    ]
