"""Certificates made by the `openssl` program, and clusters that speak TLS on every port.

with TlsCluster("build/cairnd") as cluster:
    with cluster.connect(0) as client: ...                  # gRPC, with the certificate of "root"
    ann = cluster.ca.issue("ann")
    cluster.ask(0, "GET", "/kv/a", identity=ann)            # HTTP: (status, body)
"""

import contextlib
import dataclasses
import ipaddress
import pathlib
import secrets
import signal
import socket
import ssl
import subprocess
import tempfile

import grpc

from . import prometheus
from .api import Api, Client
from .cluster import Cluster, free_port
from .http_versions import http_connection
from .waiting import despite_elections

PATIENCE = 60
LOOPBACK = ("127.0.0.1", "localhost")
HTTPS_PORTS = ("client", "registry", "consul", "eureka", "spring-config", "metrics")
ROOT_PASSWORD = "root's password"

_NEW_KEY = {"ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], "rsa": ["rsa:2048"], "weak": ["rsa:1024"]}
_NEW_KEY["explicit"] = [*_NEW_KEY["ec"], "-pkeyopt", "ec_param_enc:explicit"]
_CONFIG = """
[ca]
default_ca = own
[own]
database = {folder}/index
crlnumber = {folder}/crlnumber
new_certs_dir = {folder}
certificate = {folder}/ca.crt
private_key = {folder}/ca.key
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 30
policy = names
[names]
commonName = supplied
"""
OF_AN_AUTHORITY = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign,cRLSign"]
EXPIRED = ["-enddate", "20210101000000Z"]


def _openssl(*arguments):
    done = subprocess.run(["openssl", *map(str, arguments)], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


def _alternative_name(host):
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        return f"DNS:{host}"


@dataclasses.dataclass(frozen=True)
class Identity:
    """The files of a certificate and its key."""

    cert: pathlib.Path
    key: pathlib.Path

    @property
    def der(self):
        end = "-----END CERTIFICATE-----"
        return ssl.PEM_cert_to_DER_cert(self.cert.read_text().partition(end)[0] + end)


class Authority:
    """A certificate authority in a new folder. With `parent` it is an intermediate one.

    Its common name is the folder's name. `extensions` and `more` are as in `sign`.
    """

    def __init__(self, folder, key="ec", parent=None, extensions=OF_AN_AUTHORITY, more=()):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.identity = Identity(self.folder / "ca.crt", self.folder / "ca.key")
        self.cert = self.identity.cert
        self._key, self._parent, self._config = key, parent, self.folder / "config"
        self._config.write_text(_CONFIG.format(folder=self.folder))
        (self.folder / "index").touch()
        (self.folder / "crlnumber").write_text("01\n")
        if parent is None:
            self._sign(self.identity, self.folder.name, key, extensions, ["-selfsign", *more])
        else:
            parent._sign(self.identity, self.folder.name, key, extensions, more)

    def issue(self, name, hosts=(), usage="serverAuth,clientAuth", key=None, expired=False):
        """Makes a certificate with the common name `name`. The file also holds an intermediate authority."""
        extensions = [f"extendedKeyUsage={usage}", "keyUsage=critical,digitalSignature,keyEncipherment"]
        if hosts:
            extensions.append("subjectAltName=" + ",".join(map(_alternative_name, hosts)))
        return self.sign(name, extensions, key, EXPIRED if expired else [])

    def sign(self, name, extensions, key=None, more=()):
        """Like `issue`, with exactly these lines of extensions. `more` has further options of `openssl ca`."""
        stem = f"{name}-{secrets.token_hex(4)}"
        identity = Identity(self.folder / f"{stem}.crt", self.folder / f"{stem}.key")
        self._sign(identity, name, key or self._key, extensions, more)
        if self._parent is not None:
            identity.cert.write_bytes(identity.cert.read_bytes() + self.cert.read_bytes())
        return identity

    def reissue_as_version_1(self):
        """Replaces the authority's certificate by one without extensions."""
        # Newer versions of OpenSSL make version 3 unless they get this option.
        usage = subprocess.run(["openssl", "req", "-help"], capture_output=True, text=True, check=False)
        options = ["-x509v1"] if "-x509v1" in usage.stdout + usage.stderr else []
        if self._parent is not None:
            options += ["-CA", self._parent.cert, "-CAkey", self._parent.identity.key]
        _openssl("req", "-x509", "-config", "/dev/null", *options, "-key", self.identity.key,
                 "-subj", f"/CN={self.folder.name}", "-out", self.cert)  # fmt: skip
        assert b"Version: 1 " in _openssl("x509", "-in", self.cert, "-noout", "-text")
        return self

    def revoke(self, identity):
        _openssl("ca", "-config", self._config, "-revoke", identity.cert)

    def crl(self, form="PEM", outdated=False):
        """Returns the bytes of a list of all revoked certificates."""
        dates = ["-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", "20210101000000Z"] if outdated else []
        _openssl("ca", "-config", self._config, "-gencrl", *dates, "-out", self.folder / "crl")
        return _openssl("crl", "-in", self.folder / "crl", "-outform", form)

    def _sign(self, identity, name, key, extensions, more=()):
        request, listed = self.folder / "request", self.folder / "extensions"
        listed.write_text("\n".join(extensions) + "\n")
        _openssl("req", "-new", "-nodes", "-newkey", *_NEW_KEY[key], "-keyout", identity.key, "-subj", f"/CN={name}",
                 "-out", request)  # fmt: skip
        _openssl("ca", "-config", self._config, "-batch", "-notext", "-in", request, "-extfile", listed,
                 "-startdate", "20200101000000Z", "-days", "365", *more, "-out", identity.cert)  # fmt: skip


def client_context(trusted, identity=None, version=None):
    """Settings for Python's sockets. `trusted` is the file of the authorities, `version` an ssl.TLSVersion."""
    context = ssl.create_default_context(cafile=trusted)
    context.set_ecdh_curve("prime256v1")  # A system's openssl.cnf can prefer P-384, which is many times slower.
    if identity is not None:
        context.load_cert_chain(identity.cert, identity.key)
    if version is not None:
        context.minimum_version = context.maximum_version = version
    return context


def client_hello(context):
    """Returns the first message of a handshake."""
    outgoing = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


def channel_credentials(trusted, identity=None):
    pair = () if identity is None else (identity.key.read_bytes(), identity.cert.read_bytes())
    return grpc.ssl_channel_credentials(pathlib.Path(trusted).read_bytes(), *pair)


def open_tls(port, context, host="127.0.0.1", session=None):
    with socket.create_connection((host, port), PATIENCE) as plain:
        return context.wrap_socket(plain, server_hostname=host, session=session)


def accepts(port, trusted, identity, host="127.0.0.1"):
    """Says whether the port accepts the certificate. Only in TLS 1.2 does a client's handshake wait for the verdict."""
    try:
        open_tls(port, client_context(trusted, identity, ssl.TLSVersion.TLSv1_2), host).close()
    except ssl.SSLCertVerificationError:
        raise  # The client has refused the member.
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        return False
    return True


def read_until_closed(connection):
    received = b""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while data := connection.recv(1 << 16):
            received += data
    return received


def exchange(connection, method, target, body=None, headers=None):
    """Sends one request on an http.client connection, and returns (status, body)."""
    connection.request(method, target, body, headers or {})
    answer = connection.getresponse()
    return answer.status, answer.read()


def whole_log(member):
    return member.log(last_bytes=1 << 26)


def enable_auth(endpoint, credentials, users=None):
    """Creates root and turns authentication on. `users` maps further names to the prefix that they may use.

    The password of such a user is its name.
    """
    api = Api("proto/etcd/auth.proto")
    steps = [
        ("UserAdd", {"name": "root", "password": ROOT_PASSWORD}),
        ("UserGrantRole", {"user": "root", "role": "root"}),
    ]
    for name, prefix in (users or {}).items():
        right = {"permType": "READWRITE", "key": prefix, "range_end": prefix[:-1] + bytes([prefix[-1] + 1])}
        steps += [
            ("UserAdd", {"name": name, "password": name}),
            ("RoleAdd", {"name": name}),
            ("RoleGrantPermission", {"name": name, "perm": right}),
            ("UserGrantRole", {"user": name, "role": name}),
        ]
    with Client(api, endpoint, credentials=credentials) as client:
        for name, fields in [*steps, ("AuthEnable", {})]:
            call = getattr(client.Auth, name)
            request = api.type_of(api.services["Auth"].methods_by_name[name].input_type)(**fields)
            despite_elections(lambda c=call, r=request: c(r, timeout=PATIENCE), done="already exists")


class MountedFiles:
    """A folder like a secret that Kubernetes mounts: each name links to a file behind the link `..data`."""

    def __init__(self, folder):
        self.folder = folder
        self.folder.mkdir()
        self._names = set()

    def __getitem__(self, name):
        return self.folder / name

    def swap(self, changes):
        """Replaces files in one step. `changes` maps names to bytes."""
        contents = {name: self[name].read_bytes() for name in self._names} | changes
        version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=self.folder))
        for name, content in contents.items():
            (version / name).write_bytes(content)
        self["..next"].symlink_to(version.name)
        self["..next"].replace(self["..data"])
        for name in changes.keys() - self._names:
            self[name].symlink_to(f"..data/{name}")
        self._names |= changes.keys()


def pair_files(stem, identity):
    """Returns the argument of MountedFiles.swap that installs a certificate as "server" or "peer"."""
    return {f"{stem}.crt": identity.cert.read_bytes(), f"{stem}.key": identity.key.read_bytes()}


class TlsCluster(Cluster):
    """Members that demand certificates: from `ca` on HTTPS_PORTS, and from `peer_ca` on the peer port.

    Each member also has `files` (MountedFiles), `ports` (by name), `server_identity` and `peer_identity`.
    The port "probes" serves health and metrics by plain HTTP. Calls show `root` unless they name another identity.
    """

    ROOT = object()

    def _describe(self, count, flags):
        self.ca, self.peer_ca = Authority(self.directory / "ca"), Authority(self.directory / "peer-ca")
        self.trusted = self.ca.cert
        self.root = self.ca.issue("root", usage="clientAuth")
        members = super()._describe(count, flags if self.is_etcd else ["--bcrypt-cost=4", *flags])
        for member in members:
            member.command = [flag.replace("http://", "https://") for flag in member.command]
            self._secure(member)
        return members

    def _secure(self, member):
        files = member.files = MountedFiles(self.directory / f"{member.name}-tls")
        member.server_identity = self.ca.issue(member.name, LOOPBACK, usage="serverAuth")
        member.peer_identity = self.peer_ca.issue(member.name, LOOPBACK)
        files.swap({
            **pair_files("server", member.server_identity), **pair_files("peer", member.peer_identity),
            "ca.crt": self.ca.cert.read_bytes(), "peer-ca.crt": self.peer_ca.cert.read_bytes(),
            "ca.crl": self.ca.crl("DER"), "peer-ca.crl": self.peer_ca.crl("DER"),
        })  # fmt: skip
        ports = member.ports = {name: free_port() for name in (*HTTPS_PORTS, "probes") if name != "client"}
        for name in ("client", "peer"):
            ports[name] = int(member.flag(f"listen-{name}-urls").rpartition(":")[2])
        member.set_flags(
            cert_file=files["server.crt"], key_file=files["server.key"], trusted_ca_file=files["ca.crt"],
            client_cert_auth="true", client_crl_file=files["ca.crl"],
            peer_cert_file=files["peer.crt"], peer_key_file=files["peer.key"],
            peer_trusted_ca_file=files["peer-ca.crt"], peer_client_cert_auth="true", peer_crl_file=files["peer-ca.crl"],
            listen_metrics_urls=f"https://127.0.0.1:{ports['metrics']},http://127.0.0.1:{ports['probes']}",
        )  # fmt: skip
        if not self.is_etcd:
            member.set_flags(
                listen_registry_urls=f"https://127.0.0.1:{ports['registry']}",
                listen_consul_urls=f"https://127.0.0.1:{ports['consul']}",
                listen_spring_config_urls=f"https://127.0.0.1:{ports['spring-config']}",
                listen_eureka_urls=f"https://127.0.0.1:{ports['eureka']}",
            )

    def _identity(self, identity):
        return self.root if identity is self.ROOT else identity

    def credentials(self, identity=ROOT):
        return channel_credentials(self.trusted, self._identity(identity))

    def context(self, identity=ROOT, version=None):
        return client_context(self.trusted, self._identity(identity), version)

    def connect(self, member, identity=ROOT, api=None):
        return Client(api or self.api, self.members[member].endpoint, credentials=self.credentials(identity))

    def https(self, member, port="client", identity=ROOT):
        """Returns an http.client connection as a context manager."""
        number, context = self.members[member].ports[port], self.context(identity)
        return contextlib.closing(http_connection("127.0.0.1", number, timeout=PATIENCE, context=context))

    def ask(self, member, method, target, body=None, headers=None, port="client", identity=ROOT):
        with self.https(member, port, identity) as connection:
            return exchange(connection, method, target, body, headers)

    def metrics_text(self, member):
        port = self.members[member].ports["probes"]
        with contextlib.closing(http_connection("127.0.0.1", port, timeout=PATIENCE)) as connection:
            return exchange(connection, "GET", "/metrics")[1].decode()

    def metric(self, member, name, **labels):
        return prometheus.parse(self.metrics_text(member))[name][tuple(sorted(labels.items()))]

    def terms(self):
        """Returns the Raft term of each member."""
        terms = []
        for index in range(len(self.members)):
            with self.connect(index) as client:
                terms.append(client.Maintenance.Status(self.api.StatusRequest(), timeout=PATIENCE).raftTerm)
        return terms

    def install(self, member, changes):
        """Swaps files of a running member, and makes it look at them at once."""
        self.members[member].files.swap(changes)
        self.members[member].process.send_signal(signal.SIGHUP)
