"""Instances and selectors, and their protobuf form. proto/cairn/v1/registry.proto gives the limit of each field."""

import dataclasses
import enum
from collections.abc import Mapping, Sequence
from typing import Any, Literal


class State(enum.IntEnum):
    UNKNOWN = 0  # A newer cluster has sent a state that this package does not know.
    STARTING = 1
    PASSING = 2
    WARNING = 3
    CRITICAL = 4
    DRAINING = 5

    @classmethod
    def _missing_(cls, value: object) -> "State":
        return cls.UNKNOWN


@dataclasses.dataclass(frozen=True)
class Port:
    number: int
    name: str = ""
    protocol: str = ""


@dataclasses.dataclass(frozen=True)
class Check:
    """A health check that the members run. The value 0 means the registry's default."""

    id: str
    kind: Literal["http", "tcp", "grpc"]
    _: dataclasses.KW_ONLY
    path: str = ""  # for "http"
    service: str = ""  # for "grpc"
    port: int = 0  # The default is the instance's first port.
    tls: bool = False
    tls_skip_verify: bool = False
    interval_s: float = 0
    timeout_s: float = 0
    passing_after: int = 0
    failing_after: int = 0


@dataclasses.dataclass(frozen=True)
class Instance:
    """One instance of a service.

    The `id` defaults to HOST:PORT, so that each replica of a program has its own.

    The registry sets `generation`, and raises it with every registration of the id. It sets `held` if the instance has
    failed, and is offered only because too few others are healthy. `checks` counts only in a registration.
    """

    service: str
    id: str = ""
    address: str = ""
    ports: Sequence[Port] = dataclasses.field(default=(), hash=False)
    _: dataclasses.KW_ONLY
    namespace: str = "default"
    zone: str = ""
    version: str = ""
    weight: int = 1
    priority: int = 0
    tags: Sequence[str] = dataclasses.field(default=(), hash=False)
    metadata: Mapping[str, str] = dataclasses.field(default_factory=dict, hash=False)
    ttl_s: int = 10
    state: State = State.PASSING
    generation: int = 0
    held: bool = False
    checks: Sequence[Check] = dataclasses.field(default=(), hash=False)

    def __post_init__(self) -> None:
        if not self.id:
            object.__setattr__(self, "id", self.target() if self.ports else self.address)

    @property
    def healthy(self) -> bool:
        return self.state in (State.PASSING, State.WARNING)

    def target(self, port_name: str | None = None) -> str:
        """Returns HOST:PORT of the named port, or of the first one. Raises LookupError if there is no such port."""
        for port in self.ports:
            if port_name in (None, port.name):
                return f"[{self.address}]:{port.number}" if ":" in self.address else f"{self.address}:{port.number}"
        raise LookupError(f"instance {self.id} has no port {port_name or ''}".rstrip())


@dataclasses.dataclass(frozen=True, kw_only=True)
class Selector:
    """Conditions that all must hold for an instance. An empty condition always holds."""

    tags: Sequence[str] = ()
    version: str = ""
    zone: str = ""
    metadata: Mapping[str, str] = dataclasses.field(default_factory=dict)
    only_healthy: bool = True


def _fields_of_check(check: Check) -> dict[str, Any]:
    kinds: dict[str, dict[str, str]] = {"http": {"path": check.path}, "tcp": {}, "grpc": {"service": check.service}}
    if check.kind not in kinds:
        raise ValueError(f"check {check.id} needs the kind http, tcp or grpc")
    return {
        "id": check.id,
        check.kind: {**kinds[check.kind], "tls": check.tls, "tls_skip_verify": check.tls_skip_verify},
        "port": check.port,
        "interval_ms": round(check.interval_s * 1000),
        "timeout_ms": round(check.timeout_s * 1000),
        "passing_after": check.passing_after,
        "failing_after": check.failing_after,
    }


def fields_of(value: Instance | Selector) -> dict[str, Any]:
    """Returns the fields of the protobuf message."""
    if isinstance(value.tags, str):
        raise TypeError("tags must be a sequence of strings, not one string")
    fields = dataclasses.asdict(dataclasses.replace(value, metadata=dict(value.metadata)))
    if isinstance(value, Instance):
        fields["checks"] = [_fields_of_check(check) for check in value.checks]
    return fields


def instance_of(message: Any) -> Instance:
    return Instance(
        message.service,
        message.id,
        message.address,
        tuple(Port(port.number, port.name, port.protocol) for port in message.ports),
        namespace=message.namespace,
        zone=message.zone,
        version=message.version,
        weight=message.weight if message.HasField("weight") else 1,
        priority=message.priority,
        tags=tuple(message.tags),
        metadata=dict(message.metadata),
        ttl_s=message.ttl_s,
        state=State(message.state),
        generation=message.generation,
        held=message.held,
    )
