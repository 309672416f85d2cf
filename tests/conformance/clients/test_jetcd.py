"""jetcd uses the Lock and Election services. jetcd/ has the program, and Maven builds it."""

import pathlib

from harness import Conversation
from harness.java import build_java, needs_maven


@needs_maven
def test_a_lock_passes_to_the_next_client_when_the_leader_is_killed(cluster, build_directory):
    java = build_java(pathlib.Path(__file__).parent / "jetcd", build_directory)
    cluster.lead_from(0)
    Conversation(cluster).run([*java, "locks.Locks", *(f"http://{endpoint}" for endpoint in cluster.endpoints)])
