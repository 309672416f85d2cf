"""A raw client of ZooKeeper's protocol, and clusters with the ZooKeeper port.

    from harness import zookeeper as zk

    with zk.ZooKeeperCluster(server, members=3) as cluster, cluster.session(0) as client:
        client.do(zk.create("/a", b"1"))                            # the value, or ZooKeeperError
        assert client.call(zk.get("/b")).code == zk.Code.NO_NODE    # the whole Reply
        replies = client.pipeline([zk.get("/a", watch=True), zk.set_data("/a", b"2")])
        assert client.take_events() == [(zk.CHANGED, "/a")]

zookeeper_ensemble.py starts Debian's ZooKeeper for the same client.
"""

import base64
import collections
import contextlib
import enum
import hashlib
import socket
import struct

from .auth import AuthCluster
from .cluster import free_port
from .tls import TlsCluster
from .waiting import wait_until

PATIENCE = 60
# A member closes its connections when a busy machine causes an election.
STEADY = ["--election-timeout=5000"]


class Code(enum.IntEnum):
    OK = 0
    RUNTIME_INCONSISTENCY = -2
    MARSHALLING_ERROR = -5
    UNIMPLEMENTED = -6
    BAD_ARGUMENTS = -8
    NO_NODE = -101
    NO_AUTH = -102
    BAD_VERSION = -103
    NO_CHILDREN_FOR_EPHEMERALS = -108
    NODE_EXISTS = -110
    NOT_EMPTY = -111
    SESSION_EXPIRED = -112
    INVALID_ACL = -114
    AUTH_FAILED = -115
    SESSION_MOVED = -118
    NO_WATCHER = -121
    RECONFIG_DISABLED = -123
    QUOTA_EXCEEDED = -125


PERSISTENT, EPHEMERAL, SEQUENTIAL, EPHEMERAL_SEQUENTIAL, CONTAINER, TTL, TTL_SEQUENTIAL = range(7)
CREATED, DELETED, CHANGED, CHILDREN_CHANGED = range(1, 5)
CHILD_WATCH, DATA_WATCH, ANY_WATCH, PERSISTENT_WATCH, RECURSIVE_WATCH = range(1, 6)
READ, WRITE, CREATE, DELETE, ADMIN, ALL = 1, 2, 4, 8, 16, 31
OPEN_ACL = ((ALL, "world", "anyone"),)
EVENT_XID = -1

Stat = collections.namedtuple("Stat", "czxid mzxid ctime mtime version cversion aversion owner length children pzxid")
Reply = collections.namedtuple("Reply", "xid zxid code value")
Event = collections.namedtuple("Event", "type path zxid")
# `read` decodes the answer's body. An `xid` of None stands for the client's next number.
Request = collections.namedtuple("Request", "op body read xid", defaults=(b"", lambda _: None, None))


class ZooKeeperError(Exception):
    def __init__(self, code):
        super().__init__(repr(code))
        self.code = code


class Closed(ConnectionError):
    """The server has closed the connection."""


def int32(number):
    return struct.pack(">i", number)


def buffer(value):
    """Encodes bytes, text or None behind its length. A frame has the same form."""
    if value is None:
        return int32(-1)
    value = value.encode() if isinstance(value, str) else value
    return int32(len(value)) + value


def _strings(values):
    return int32(len(values)) + b"".join(map(buffer, values))


def _acl(entries):
    return int32(len(entries)) + b"".join(int32(may) + buffer(scheme) + buffer(who) for may, scheme, who in entries)


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def unpack(self, form):
        values = struct.unpack_from(form, self.data, self.at)
        self.at += struct.calcsize(form)
        return values

    def int(self):
        return self.unpack(">i")[0]

    def buffer(self):
        return None if (size := self.int()) == -1 else self.unpack(f"{size}s")[0]

    def string(self):
        return (self.buffer() or b"").decode()

    def names(self):
        """The protocol gives lists no order, so this sorts them."""
        return sorted(self.string() for _ in range(self.int()))

    def stat(self):
        return Stat(*self.unpack(">qqqqiiiqiiq"))

    def acl(self):
        return tuple((self.int(), self.string(), self.string()) for _ in range(self.int()))

    def parts(self):
        """Returns the results of a multi. An error result is a Code."""
        results = []
        while not (header := self.unpack(">i?i"))[1]:
            results.append(Code(self.int()) if header[0] == -1 else _PART_READERS[header[0]](self))
        return results


_PART_READERS = {
    1: Reader.string,
    2: lambda _: None,
    4: lambda reader: (reader.buffer(), reader.stat()),
    5: Reader.stat,
    8: Reader.names,
    13: lambda _: None,
    15: lambda reader: (reader.string(), reader.stat()),
}


def create(path, data=b"", mode=PERSISTENT, acl=OPEN_ACL, ttl_ms=None, op=None):
    """The value is the path. It is (path, Stat) for a container, for a TTL node and with op=15, which is create2."""
    op = op or (21 if ttl_ms is not None else 19 if mode == CONTAINER else 1)
    body = buffer(path) + buffer(data) + _acl(acl) + int32(mode) + (struct.pack(">q", ttl_ms) if op == 21 else b"")
    return Request(op, body, _PART_READERS[1 if op == 1 else 15])


def delete(path, version=-1):
    return Request(2, buffer(path) + int32(version))


def exists(path, watch=False):
    return Request(3, buffer(path) + bytes([watch]), Reader.stat)


def get(path, watch=False):
    """The value is (data, Stat)."""
    return Request(4, buffer(path) + bytes([watch]), _PART_READERS[4])


def set_data(path, data, version=-1):
    return Request(5, buffer(path) + buffer(data) + int32(version), Reader.stat)


def get_acl(path):
    """The value is (ACL, Stat). An ACL is a tuple of (permissions, scheme, id)."""
    return Request(6, buffer(path), lambda reader: (reader.acl(), reader.stat()))


def set_acl(path, acl, version=-1):
    return Request(7, buffer(path) + _acl(acl) + int32(version), Reader.stat)


def children(path, watch=False):
    return Request(8, buffer(path) + bytes([watch]), Reader.names)


def children2(path, watch=False):
    return Request(12, buffer(path) + bytes([watch]), lambda reader: (reader.names(), reader.stat()))


def sync(path="/"):
    return Request(9, buffer(path), Reader.string)


def ping():
    return Request(11, xid=-2)


def check(path, version):
    return Request(13, buffer(path) + int32(version))


def multi(*parts, op=14):
    body = b"".join(struct.pack(">i?i", part.op, False, -1) + part.body for part in parts)
    return Request(op, body + struct.pack(">i?i", -1, True, -1), Reader.parts)


def multi_read(*parts):
    return multi(*parts, op=22)


def reconfig():
    return Request(16, buffer(None) * 3 + struct.pack(">q", -1))


def check_watches(path, kind=ANY_WATCH):
    return Request(17, buffer(path) + int32(kind))


def remove_watches(path, kind=ANY_WATCH):
    return Request(18, buffer(path) + int32(kind))


def auth(credentials, scheme="digest"):
    return Request(100, int32(0) + buffer(scheme) + buffer(credentials), xid=-4)


def set_watches(zxid, data=(), exist=(), child=(), persistent=(), recursive=()):
    """Persistent or recursive watches make this a setWatches2."""
    lists = [data, exist, child, *([persistent, recursive] if persistent or recursive else [])]
    return Request(101 if len(lists) == 3 else 105, struct.pack(">q", zxid) + b"".join(map(_strings, lists)), xid=-8)


def sasl(token=b""):
    return Request(102, buffer(token), Reader.buffer)


def ephemerals(prefix="/"):
    return Request(103, buffer(prefix), Reader.names)


def count_descendants(path):
    """This is getAllChildrenNumber."""
    return Request(104, buffer(path), Reader.int)


def add_watch(path, recursive=False):
    return Request(106, buffer(path) + int32(recursive), Reader.int)


def who_am_i():
    """The value is a sorted list of (scheme, user)."""
    return Request(107, b"", lambda reader: sorted((reader.string(), reader.string()) for _ in range(reader.int())))


def close_session():
    return Request(-11)


def digest_of(credentials):
    """Returns the id that an ACL has for "USER:PASSWORD"."""
    return f"{credentials.partition(':')[0]}:{base64.b64encode(hashlib.sha1(credentials.encode()).digest()).decode()}"


def _connect_from(source, host, port):
    """Lets connect() choose the port. bind() gets very slow while other tests hold thousands of the address's ports."""
    ip_bind_address_no_port = 24
    link = socket.socket()
    try:
        link.settimeout(PATIENCE)
        link.setsockopt(socket.IPPROTO_IP, ip_bind_address_no_port, 1)
        link.bind((source, 0))
        link.connect((host, port))
    except OSError:
        link.close()
        raise
    return link


def dial(endpoint, tls=None, source=""):
    """Returns a socket. `tls` is an ssl.SSLContext, and `source` is the client's own address."""
    host, _, port = endpoint.rpartition(":")
    link = _connect_from(source, host, int(port)) if source else socket.create_connection((host, int(port)), PATIENCE)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(link, server_hostname=host) if tls else link


def read_to_end(link):
    """Returns what arrives until the server closes the connection."""
    chunks = []
    with contextlib.suppress(ConnectionResetError):
        while chunk := link.recv(1 << 20):
            chunks.append(chunk)
    return b"".join(chunks)


def four_letters(endpoint, word, tls=None):
    with dial(endpoint, tls) as link:
        link.sendall(word.encode())
        return read_to_end(link).decode()


def mntr(endpoint, tls=None):
    return dict(line.split("\t") for line in four_letters(endpoint, "mntr", tls).splitlines())


class Client:
    """One connection. It sends no pings of its own, and closing it leaves the session open.

    `timeout_ms`, `session` and `password` are the server's answer. A timeout of 0 means that the session has expired.
    `zxid` is the highest zxid of any answer. `events` collects the events that arrive before an awaited answer.
    """

    def __init__(
        self, endpoint, timeout_ms=40000, session=0, password=bytes(16), zxid=0, tls=None, last_byte=b"\0", source=""
    ):
        self.socket = dial(endpoint, tls, source)
        self.zxid, self.events = zxid, []
        self._input = self.socket.makefile("rb")
        self._xid, self._readers = 0, collections.defaultdict(collections.deque)
        try:
            self.write(buffer(struct.pack(">iqiq", 0, zxid, timeout_ms, session) + buffer(password) + last_byte))
            answer = self._read_frame()
        except BaseException:
            self.close()
            raise
        _, self.timeout_ms, self.session = answer.unpack(">iiq")
        self.password = answer.buffer()
        self.last_byte = answer.data[answer.at :]

    def resume(self, endpoint, **changes):
        """Returns a new connection of this session."""
        own = {"timeout_ms": self.timeout_ms, "session": self.session, "password": self.password, "zxid": self.zxid}
        return Client(endpoint, **own | changes)

    def write(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError as error:
            raise Closed from error

    def send(self, *requests):
        """Writes the requests at once, and returns their xids."""
        xids, frames = [], []
        for request in requests:
            self._xid += request.xid is None
            xids.append(self._xid if request.xid is None else request.xid)
            self._readers[xids[-1]].append(request.read)
            frames.append(buffer(int32(xids[-1]) + int32(request.op) + request.body))
        self.write(b"".join(frames))
        return xids

    def receive(self):
        """Returns the next Reply or Event."""
        frame = self._read_frame()
        xid, zxid, code = frame.unpack(">iqi")
        if xid == EVENT_XID:
            kind, state = frame.unpack(">ii")
            assert (code, state) == (0, 3), "an event has no error, and the state SyncConnected"
            message = Event(kind, frame.string(), zxid)
        else:
            read = self._readers[xid].popleft()
            if not self._readers[xid]:
                del self._readers[xid]
            self.zxid = max(self.zxid, zxid)
            message = Reply(xid, zxid, Code(code), None if code else read(frame))
        assert frame.at == len(frame.data), f"{frame.data[frame.at :]} follows {message}"
        return message

    def reply(self):
        while isinstance(message := self.receive(), Event):
            self.events.append(message)
        return message

    def pipeline(self, requests):
        """Sends all requests before it reads. Returns their replies, whose order it checks."""
        xids = self.send(*requests)
        replies = [self.reply() for _ in xids]
        assert [reply.xid for reply in replies] == xids
        return replies

    def call(self, request):
        return self.pipeline([request])[0]

    def do(self, request):
        reply = self.call(request)
        if reply.code:
            raise ZooKeeperError(reply.code)
        return reply.value

    def take_events(self):
        """Returns (type, path) of the new events. A sync makes sure that no event of a finished write is missing."""
        self.do(sync())
        taken, self.events = self.events, []
        return [(event.type, event.path) for event in taken]

    def next_event(self):
        """Waits for an event, and returns (type, path). No answer may be outstanding."""
        event = self.events.pop(0) if self.events else self.receive()
        return event.type, event.path

    def until_closed(self):
        """Waits until the server closes the connection, and returns the messages before that."""
        messages = []
        with contextlib.suppress(Closed):
            while True:
                messages.append(self.receive())
        return messages

    def close(self):
        self._input.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _read_frame(self):
        return Reader(self._read(Reader(self._read(4)).int()))

    def _read(self, size):
        try:
            data = self._input.read(size)
        except ConnectionError as error:
            raise Closed from error
        if len(data) < size:
            raise Closed
        return data


def connect(endpoint, **arguments):
    """Returns a Client. Like a real client, it dials again while the server refuses, as during an election."""
    return wait_until(lambda: Client(endpoint, **arguments), PATIENCE, f"a session at {endpoint}")


def open_port(member, scheme="zk"):
    """Gives a member of any cluster the ZooKeeper port at its next start."""
    member.zookeeper = f"127.0.0.1:{free_port()}"
    member.set_flags(listen_zookeeper_urls=f"{scheme}://{member.zookeeper}")


class Sessions:
    """For a cluster whose members have `zookeeper`, the endpoint of their port."""

    @property
    def hosts(self):
        """The connection string."""
        return ",".join(member.zookeeper for member in self.members)

    def session(self, member=0, **arguments):
        """Returns a Client of the member with that number. The arguments are those of Client."""
        return connect(self.members[member].zookeeper, **arguments)


class ZooKeeperCluster(Sessions, AuthCluster):
    """An AuthCluster with the ZooKeeper port. It has one member by default."""

    def _describe(self, count, flags):
        members = super()._describe(count, flags)
        for member in members:
            open_port(member)
        return members


class TlsZooKeeperCluster(Sessions, TlsCluster):
    """A TlsCluster with a zks:// port. Open a session with `session(0, tls=cluster.context(identity))`."""

    def _secure(self, member):
        super()._secure(member)
        open_port(member, "zks")
