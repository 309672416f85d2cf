"""Settings of gRPC for the whole process. gRPC reads them once, when the program opens its first channel."""

import os

import grpc

_POLLING_EXPERIMENT = "posix_event_engine_enable_polling"


def keep_fork_from_hanging() -> None:
    """Turns off an experiment that Debian 13's build of grpcio 1.51 has on, and other builds have off.

    The experiment blocks a thread of gRPC's pool for a day, and fork() waits for that pool in the parent.
    """
    chosen = os.environ.get("GRPC_EXPERIMENTS", "")
    if grpc.__version__.startswith("1.51.") and _POLLING_EXPERIMENT not in chosen:
        os.environ["GRPC_EXPERIMENTS"] = f"{chosen},-{_POLLING_EXPERIMENT}".removeprefix(",")
