"""Service registration, discovery and configuration with a cairn cluster."""

from ._client import AsyncClient, Client
from ._config import ConfigFollower, NeedsRestart
from ._errors import ClosedError, Error, ForkedError, NoInstanceError, RefusedError, RejectedError, UnavailableError
from ._grpc_setup import keep_fork_from_hanging as _keep_fork_from_hanging
from ._instance import Check, Instance, Port, Selector, State
from ._registration import Registration
from ._service import Service
from ._values import Config

__all__ = [
    "AsyncClient",
    "Check",
    "Client",
    "ClosedError",
    "Config",
    "ConfigFollower",
    "Error",
    "ForkedError",
    "Instance",
    "NeedsRestart",
    "NoInstanceError",
    "Port",
    "RefusedError",
    "Registration",
    "RejectedError",
    "Selector",
    "Service",
    "State",
    "UnavailableError",
]

_keep_fork_from_hanging()
