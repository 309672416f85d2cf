"""Reads the resources of a response as a client does."""

import collections

from harness.xds import unpack


def shares(assignment):
    """Returns {port: percentage of the calls} for each priority. Fails on anything that a gRPC client rejects."""
    levels, localities, addresses = collections.defaultdict(dict), [], []
    for group in assignment.endpoints:
        assert group.HasField("locality") and group.load_balancing_weight.value > 0 and group.lb_endpoints
        localities.append((group.locality.zone, group.locality.sub_zone))
        weights = [
            each.load_balancing_weight.value if each.HasField("load_balancing_weight") else 1
            for each in group.lb_endpoints
        ]
        for each, weight in zip(group.lb_endpoints, weights, strict=True):
            socket = each.endpoint.address.socket_address
            assert weight > 0
            addresses.append((socket.address, socket.port_value))
            levels[group.priority][socket.port_value] = group.load_balancing_weight.value * weight / sum(weights)
    assert len(set(localities)) == len(localities) and len(set(addresses)) == len(addresses)
    assert sorted(levels) == list(range(len(levels)))
    return [
        {port: round(100 * weight / sum(level.values()), 1) for port, weight in level.items()}
        for _, level in sorted(levels.items())
    ]


def ports(assignment):
    return sorted(port for level in shares(assignment) for port in level)


def route_of(listener):
    (host,) = unpack(listener.api_listener.api_listener).route_config.virtual_hosts
    (route,) = host.routes
    return route


def names(resources):
    return [getattr(resource, "cluster_name", None) or resource.name for resource in resources]
