"""What the login tests of all libraries share: a user with the rights of a real service, and the limit on logins."""

import contextlib
import time

from harness import wait_until
from harness.auth import add_user, fixed_token, grant, metric_total, outcome, password_of

PATIENCE = 60


def add_service(cluster, name, kind):
    """Adds a user that may only write service `name` and read acme/prod/`name`. Returns the options of its login."""
    add_user(cluster.root, name)
    grant(cluster.root, name, "service write", "default", name)
    grant(cluster.root, name, "config read", f"acme/prod/{name}")
    if kind == "token":
        return {"token": fixed_token(cluster.root, name)}
    return {"user": name, "password": password_of(name)}


@contextlib.contextmanager
def _at_most_one_in(seconds, cluster, metric):
    began, before = time.monotonic(), metric_total(cluster.members[0], metric)
    yield
    assert metric_total(cluster.members[0], metric) - before <= 1 + (time.monotonic() - began) / seconds


def few_failed_logins(cluster):
    """Checks that a block sends a wrong password at most once in 5 seconds."""
    return _at_most_one_in(5, cluster, "cairn_auth_login_failures_total")


def check_limited_login(cluster, log_in):
    """Uses up the failed logins of user `limited`. `log_in` must still succeed, with at most one attempt a second."""
    metric = "cairn_auth_logins_limited_total"

    def is_limited():
        return outcome(cluster.root.Auth.Authenticate, name="limited", password="wrong")[0] == "RESOURCE_EXHAUSTED"

    # On a busy machine, the limit can end before the client's first attempt.
    for _ in range(20):
        wait_until(is_limited, PATIENCE, "the limit", every=0)
        before = metric_total(cluster.members[0], metric)
        with _at_most_one_in(1, cluster, metric):
            log_in()
        if metric_total(cluster.members[0], metric) > before:
            return
    raise AssertionError("no login has met the limit")
