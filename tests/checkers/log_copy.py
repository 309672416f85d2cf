"""Copies the committed log from all members of a cluster while they fail."""

import contextlib
import threading

import grpc
from google.protobuf.json_format import MessageToDict
from harness import Api, Client, wait_until
from harness.api import load_messages

ADMIN = Api("proto/cairn/v1/admin.proto")
COMMANDS = load_messages("proto/internal/command.proto")
PATIENCE = 60
# These commands change no key and no lease.
OTHER_COMMANDS = {"alarm_change", "member_attributes", "member_change", "member_seen", "lease_checkpoint"}


def as_etcd_request(command):
    """Returns the command as the JSON form of etcd's InternalRaftRequest."""
    kind = command.WhichOneof("request")
    request = getattr(command, kind)
    if kind in ("lease_grant", "lease_revoke"):
        return {kind: {"ID": str(request.id)}}
    name = {"put": "put", "delete_range": "delete_range", "txn": "txn", "compact": "compaction"}[kind]
    return {name: MessageToDict(request, preserving_proto_field_name=True, use_integers_for_enums=True)}


def read_log(client, after=None):
    """Returns the position that one message of the member's log reaches."""
    stream = client.Admin.FollowLog(ADMIN.FollowLogRequest(after=after), timeout=PATIENCE, wait_for_ready=True)
    try:
        return next(stream).end
    finally:
        stream.cancel()


def wait_until_log_is_cut(endpoint):
    """Waits until the member has dropped the entry that it will apply next."""

    def is_gone():
        try:
            read_log(client, position)
        except grpc.RpcError as error:
            return error.code() == grpc.StatusCode.OUT_OF_RANGE
        return False

    with Client(ADMIN, endpoint) as client:
        position = read_log(client)
        wait_until(is_gone, PATIENCE, "the member to cut its log", every=0.2)


class LogCopy:
    """Follows every member from the moment of its construction, so the copy goes on while a majority runs."""

    def __init__(self, cluster):
        self._clients = [Client(ADMIN, endpoint) for endpoint in cluster.endpoints]
        self._lock, self._closed = threading.Lock(), threading.Event()
        self._entries, self._conflicts = {}, []
        self._start = self._end = read_log(self._clients[0])
        self._threads = [threading.Thread(target=self._follow, args=(client,)) for client in self._clients]
        for thread in self._threads:
            thread.start()

    def requests(self, last_index):
        """Waits for the entry `last_index`, and returns etcd's requests in the order of the log."""
        wait_until(lambda: self._end.index >= last_index, PATIENCE, f"entry {last_index} of the log")
        assert not self._conflicts, "two members have committed different entries at these indexes"
        entries = [self._entries[index] for index in range(self._start.index + 1, last_index + 1)]
        batches = [COMMANDS.CommandBatch.FromString(entry.data) for entry in entries if not entry.changes_configuration]
        commands = [command for batch in batches for command in batch.commands]
        return [as_etcd_request(command) for command in commands if command.WhichOneof("request") not in OTHER_COMMANDS]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._closed.set()
        for client in self._clients:
            client.close()
        for thread in self._threads:
            thread.join()

    def _follow(self, client):
        while not self._closed.wait(0.02):
            # gRPC raises ValueError for a closed channel.
            with contextlib.suppress(grpc.RpcError, ValueError):
                for part in client.Admin.FollowLog(ADMIN.FollowLogRequest(after=self._end), wait_for_ready=True):
                    self._add(part)

    def _add(self, part):
        with self._lock:
            for index, entry in enumerate(part.entries, start=part.end.index + 1 - len(part.entries)):
                if self._entries.setdefault(index, entry) != entry:
                    self._conflicts.append(index)
            if part.end.index > self._end.index:
                self._end = part.end
