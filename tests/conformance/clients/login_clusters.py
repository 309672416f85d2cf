"""Clusters for the tests of third-party clients' logins."""

import contextlib

import grpc
from harness.auth import NO_LOGIN
from harness.tls import TlsCluster, enable_auth


class _Cluster(TlsCluster):
    def _check_ready(self, client):
        """A member that asks for no certificate does not see root's, so its refusal counts as an answer."""
        try:
            super()._check_ready(client)
        except grpc.RpcError as error:
            if (error.code().name, error.details()) != NO_LOGIN:
                raise


@contextlib.contextmanager
def login_cluster(program, members=3, flags=()):
    """Yields members with TLS and authentication. The last member asks for no certificate, and the others demand one.

    The users ann and bob may use the keys below their names, and their passwords are their names.
    """
    with _Cluster(program, members, flags, start=False) as cluster:
        cluster.members[-1].set_flags(client_cert_auth=None, trusted_ca_file=None, client_crl_file=None)
        cluster.start()
        enable_auth(cluster.endpoints[0], cluster.credentials(), {"ann": b"ann/", "bob": b"bob/"})
        yield cluster
