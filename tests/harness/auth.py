"""Callers with and without a login, and clusters that have authentication on.

with secured(server) as cluster:
    ann = cluster.user("ann", (READ, b"a", b"b"))
    ann.KV.Range(key=b"a")  # The arguments are the request's fields.
    assert outcome(ann.KV.Put, key=b"a") == DENIED
"""

import base64
import contextlib
import functools
import json
import pathlib
import re
import resource
import types

import grpc
from google.protobuf import descriptor_pb2

from . import prometheus
from .api import CHANNEL_OPTIONS, Api
from .cluster import Cluster, free_port
from .http_versions import http_connection
from .waiting import despite_elections

PATIENCE_SECONDS = 60
READ, WRITE, READWRITE = range(3)
EVERYTHING = {"role": "anonymous", "grant": {"kind": "KIND_EVERYTHING"}}

OK = ("OK", "")
NO_LOGIN = ("INVALID_ARGUMENT", "etcdserver: user name is empty")
BAD_TOKEN = ("UNAUTHENTICATED", "etcdserver: invalid auth token")
DENIED = ("PERMISSION_DENIED", "etcdserver: permission denied")
WRONG_PASSWORD = ("INVALID_ARGUMENT", "etcdserver: authentication failed, invalid user ID or password")
# A refused watch has one of these texts as its cancel_reason.
WATCH_NO_LOGIN = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
WATCH_DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

_PROTOS = """
    etcd/rpc etcd/auth etcd/lock etcd/election
    cairn/v1/access cairn/v1/admin cairn/v1/registry cairn/v1/config cairn/v1/events cairn/v1/xds cairn/v1/zookeeper
"""


@functools.cache
def apis():
    return [Api(f"proto/{name}.proto") for name in _PROTOS.split()]


def password_of(user):
    return f"password-of-{user}"


class Method:
    """One gRPC method. A method that takes a stream gets one request."""

    def __init__(self, caller, api, descriptor):
        self.caller = caller
        self.path = f"/{descriptor.containing_service.full_name}/{descriptor.name}"
        self.request_type = api.type_of(descriptor.input_type)
        self.response_type = api.type_of(descriptor.output_type)
        proto = descriptor_pb2.MethodDescriptorProto()
        descriptor.CopyToProto(proto)
        self._is_stream = proto.server_streaming

    def __call__(self, **fields):
        """Returns the first response."""
        if not self._is_stream:
            return self._unary()(self.request_type(**fields), **self.caller.call_options())
        responses = self.stream(**fields)
        try:
            return next(responses)
        finally:
            responses.cancel()

    def stream(self, **fields):
        """Starts the call and returns an iterator of its responses."""
        request = self.request_type(**fields).SerializeToString()
        return self.caller.send(self.path, request, self.response_type.FromString)

    def future(self, **fields):
        """Starts a unary call."""
        return self._unary().future(self.request_type(**fields), **self.caller.call_options())

    def _unary(self):
        serialize, parse = self.request_type.SerializeToString, self.response_type.FromString
        return self.caller.channel.unary_unary(self.path, serialize, parse)


class Caller:
    """A connection to one member, with each service as an attribute. Every call carries `token`, if that is set."""

    deadline_seconds = PATIENCE_SECONDS

    def __init__(self, endpoint, token=None, credentials=None, options=()):
        self.endpoint = endpoint
        self.token = token
        if credentials is None:
            self.channel = grpc.insecure_channel(endpoint, options=[*CHANNEL_OPTIONS, *options])
        else:
            self.channel = grpc.secure_channel(endpoint, credentials, options=[*CHANNEL_OPTIONS, *options])
        for api in apis():
            for name, service in api.services.items():
                methods = {method.name: Method(self, api, method) for method in service.methods}
                setattr(self, name, types.SimpleNamespace(**methods))

    def call_options(self):
        metadata = [("token", self.token)] if self.token else []
        return {"metadata": metadata, "timeout": self.deadline_seconds, "wait_for_ready": True}

    def send(self, path, request, parse=None):
        """Calls a method of any kind with one serialized request."""
        return self.channel.stream_stream(path, response_deserializer=parse)(iter([request]), **self.call_options())

    def log_in(self, user, password=None):
        password = password or password_of(user)
        self.token = despite_elections(lambda: self.Auth.Authenticate(name=user, password=password)).token
        return self

    def close(self):
        self.channel.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def outcome(call, *arguments, **fields):
    """Returns the name of the gRPC code and the text that a call ends with."""
    try:
        call(*arguments, **fields)
    except grpc.RpcError as error:
        return error.code().name, error.details()
    return OK


def change(method, **fields):
    """Changes users or roles, also while a busy machine causes elections."""
    return despite_elections(lambda: method(**fields), done="already exists")


def add_user(root, name, *permissions):
    """Adds a user and a role of the same name. Each permission is (type, key) or (type, key, range_end)."""
    change(root.Auth.UserAdd, name=name, password=password_of(name))
    change(root.Auth.RoleAdd, name=name)
    change(root.Auth.UserGrantRole, user=name, role=name)
    for permission in permissions:
        fields = dict(zip(("permType", "key", "range_end"), permission, strict=False))
        change(root.Auth.RoleGrantPermission, name=name, perm=fields)


def grant_of(right, namespace="", name="", prefix=False, path=""):
    """Returns the fields of a cairn.v1.Grant. `right` is for example "service write"."""
    kind, action = right.upper().split()
    fields = {"namespace": namespace, "name": name, "prefix": prefix} | ({"path": path} if path else {})
    return {"kind": f"KIND_{kind}", "action": f"ACTION_{action}", **fields}


def grant(root, role, *right, **options):
    """Gives a grant to a role. The other arguments are those of `grant_of`."""
    change(root.Access.AddGrant, role=role, grant=grant_of(*right, **options))


def revoke(root, role, *right, **options):
    change(root.Access.RemoveGrant, role=role, grant=grant_of(*right, **options))


def fixed_token(root, user, **fields):
    return despite_elections(lambda: root.Access.AddToken(user=user, **fields)).token


def basic(user, password=None):
    """Returns the headers of a login by password."""
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password or password_of(user)}".encode()).decode()}


def open_ports(cluster):
    """Gives each member a port for each HTTP API. `member.ports` has their endpoints by name."""
    for member in cluster.members:
        member.ports = {"client": member.endpoint}
        for name in ("registry", "consul", "eureka", "spring-config", "metrics"):
            member.ports[name] = f"127.0.0.1:{free_port()}"
            member.command.append(f"--listen-{name}-urls=http://{member.ports[name]}")


class AuthCluster(Cluster):
    """A cluster with all HTTP ports and cheap password hashes. Authentication is off until `enable`."""

    def __init__(self, program, members=1, flags=(), observers=0, start=True):
        super().__init__(program, members, ["--bcrypt-cost=4", *flags], api=apis()[0], start=False, observers=observers)
        self._callers = contextlib.ExitStack()
        self.root = self.caller()
        open_ports(self)
        try:
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    def connect(self, member):
        """Returns a plain client that calls as `root`, so that `leader` and `wait_until_ready` keep working."""
        client = super().connect(member)
        for service in (getattr(client, name) for name in self.api.services):
            for name, call in list(vars(service).items()):
                setattr(service, name, functools.partial(call, metadata=self.root.call_options()["metadata"]))
        return client

    def caller(self, member=0, token=None, options=()):
        """Returns a new connection, which is closed with the cluster."""
        return self._callers.enter_context(Caller(self.endpoints[member], token, options=options))

    def enable(self):
        """Turns authentication on, and logs `root` in."""
        add_user(self.root, "root")
        enabled = outcome(change, self.root.Auth.AuthEnable)
        # A repeat after an election is refused if the first attempt took effect.
        assert enabled in (OK, NO_LOGIN), enabled
        self.root.log_in("root")

    def user(self, name, *permissions):
        """Adds a user, and returns a connection that has logged in."""
        add_user(self.root, name, *permissions)
        return self.caller().log_in(name)

    def close(self):
        self._callers.close()
        super().close()


@contextlib.contextmanager
def secured(program, members=1, flags=()):
    with AuthCluster(program, members, flags) as cluster:
        cluster.enable()
        yield cluster


def send_http(endpoint, method, target, body=None, headers=None, source=1):
    """Sends a request from 127.0.0.`source` and returns its connection. A body that is a dict is sent as JSON."""
    # A bound socket keeps its port for a minute after it is closed, so many quick requests would use up all ports.
    address = None if source == 1 else (f"127.0.0.{source}", 0)
    connection = http_connection(endpoint, timeout=PATIENCE_SECONDS, source_address=address)
    connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body, headers or {})
    return connection


def ask_http(endpoint, method, target, body=None, headers=None, source=1):
    """Returns the status, the headers and the text of the answer."""
    with contextlib.closing(send_http(endpoint, method, target, body, headers, source)) as connection:
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read().decode(errors="replace")


def metric_total(member, name, **labels):
    """Adds up the series of a metric that have these labels."""
    series = prometheus.parse(ask_http(member.endpoint, "GET", "/metrics")[2])[name]
    return sum(value for own, value in series.items() if set(labels.items()) <= set(own))


def cap_memory(member, spare_bytes):
    """Lets the member's data grow by `spare_bytes` at most."""
    used = int(re.search(r"VmData:\s+(\d+)", pathlib.Path(f"/proc/{member.pid}/status").read_text())[1]) * 1024
    resource.prlimit(member.pid, resource.RLIMIT_DATA, (used + spare_bytes, used + spare_bytes))
