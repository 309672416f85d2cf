"""Most tests of xDS share one member, and each has a service or a namespace of its own."""

import contextlib
import itertools

import pytest
from harness.auth import AuthCluster
from harness.xds import Ads

_numbers = itertools.count()


@pytest.fixture(scope="session")
def single(server):
    """One member with authentication off."""
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def root(single):
    return single.root


@pytest.fixture
def name():
    """A name that no other test uses."""
    return f"name-{next(_numbers)}"


@pytest.fixture
def stack():
    with contextlib.ExitStack() as entered:
        yield entered


@pytest.fixture
def connect(single, stack):
    """Opens an ADS stream to the shared member. The arguments are those of Ads."""
    return lambda **arguments: stack.enter_context(Ads(single.endpoints[0], **arguments))
