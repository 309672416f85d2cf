"""Debian's grpcio dials xds:///SERVICE. Unlike the other tests of xDS, this one installs nothing with pip."""

import contextlib
import sys

from grpc_program import Program
from harness.auth import metric_total
from harness.xds import Backend, register


def test_calls_follow_the_instances_of_a_service(single, root, name, stack):
    a, b = stack.enter_context(Backend("a")), stack.enter_context(Backend("b"))
    nacks = metric_total(single.members[0], "cairn_xds_nacks_total")
    program = stack.enter_context(contextlib.closing(Program(single.endpoints[0], python=sys.executable)))
    register(root, name, "a", a.port)
    program.wait_for(name, "a")
    register(root, name, "b", b.port)
    program.wait_for(name, "a", "b")
    root.Registry.Deregister(instances=[{"service": name, "id": "a"}])
    program.wait_for(name, "b")
    assert metric_total(single.members[0], "cairn_xds_nacks_total") == nacks
