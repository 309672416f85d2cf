"""A member of cairn plays the old registry. With CAIRN_REAL_REGISTRY=1, Consul's and Eureka's own servers do."""

import os

import pytest
from harness.auth import AuthCluster
from harness.bridge import Move, old_registry, skip_without_real_registry
from harness.logins import own_settings


@pytest.fixture(params=["consul", "eureka"])
def protocol(request):
    return request.param


@pytest.fixture
def move(cli, server, protocol, tmp_path):
    played_by = None if os.environ.get("CAIRN_REAL_REGISTRY") else server
    if not played_by:
        skip_without_real_registry(protocol)
    with (
        own_settings(tmp_path),
        old_registry(protocol, tmp_path, played_by) as old,
        AuthCluster(server) as cluster,
        Move(cli, protocol, old, cluster, tmp_path) as running,
    ):
        yield running
