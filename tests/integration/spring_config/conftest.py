"""The tests share one member, and each test has a tenant of its own."""

import itertools

import pytest
from harness.auth import AuthCluster
from spring_tenant import Tenant

_numbers = itertools.count()


@pytest.fixture(scope="session")
def one_member(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def tenant(one_member, cli):
    return Tenant(one_member, f"t{next(_numbers)}", cli)
