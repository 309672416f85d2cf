"""Consul's times, at cairn and at Consul. All scenarios run at once, and the longest takes eleven minutes.

A slow machine cannot make a timer end early. So a scenario checks that a timer does not end before its time, and
that it ends before a longer timer of the same server.
"""

import concurrent.futures
import contextlib
import http.client
import http.server
import queue
import threading
import time

import pytest
from harness import wait_until
from harness.consul import in_background

PROGRAMS = ["consul"]
SECONDS = 180


def wait_for(condition):
    wait_until(condition, SECONDS, "the timer", every=0.25)


def lives(api, session):
    return bool(api.get(f"session/info/{session}"))


def state_of(api, service):
    return api.get(f"health/checks/{service}")[0]["Status"]


@contextlib.contextmanager
def target(status_of_request):
    """Yields the URL of an HTTP server that calls the function for the status of each answer."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status = 200 if self.path == "/moved" else status_of_request()
            with contextlib.suppress(OSError):
                self.send_response(status)
                self.send_header("Location", "/moved")
                self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


def states_after(api, name, statuses, **check):
    """Answers one run after the other, and returns the check's state when each next run begins."""
    arrivals, answers, states = queue.Queue(), queue.Queue(), []

    def answer():
        arrivals.put(None)
        return answers.get()

    with target(answer) as url:
        api.register(name, Check={"HTTP": url, "Interval": "3s", "Timeout": "30s", **check})
        arrivals.get(timeout=SECONDS)
        for status in statuses:
            answers.put(status)
            arrivals.get(timeout=SECONDS)
            states.append(state_of(api, name))
        api.put(f"agent/service/deregister/{name}")
        answers.put(200)
    return states


def a_session_lasts_two_ttls(api):
    began, short, longer = time.monotonic(), api.session(TTL="10s"), api.session(TTL="14s")
    wait_for(lambda: not lives(api, short))
    assert time.monotonic() - began >= 20 and lives(api, longer)


def a_renewal_gives_two_ttls_again(api):
    clock, renewed = api.session(TTL="10s"), api.session(TTL="15s")
    wait_for(lambda: not lives(api, clock))
    began = time.monotonic()
    api.put(f"session/renew/{renewed}")
    wait_for(lambda: not lives(api, renewed))
    assert time.monotonic() - began >= 30


def check_lock_delay(api, seconds, **fields):
    key, holder, rival = f"delay-{seconds}", api.session(**fields), api.session()
    assert api.acquire(key, holder)
    began = time.monotonic()
    api.put(f"session/destroy/{holder}")
    longer = api.session(TTL=f"{seconds // 2 + 5}s")
    wait_for(lambda: api.acquire(key, rival))
    assert time.monotonic() - began >= seconds and lives(api, longer)


def the_default_lock_delay_is_15_seconds(api):
    check_lock_delay(api, 15)


def a_lock_delay_is_at_most_a_minute(api):
    check_lock_delay(api, 60, LockDelay="10m")


def check_wait(api, path, query, seconds):
    index = api.ask("GET", path).index
    # A wait is lengthened by up to a sixteenth.
    longer = api.session(TTL=f"{seconds * 17 // 32 + 10}s")
    with contextlib.closing(http.client.HTTPConnection(api.endpoint, timeout=seconds + SECONDS)) as connection:
        began = time.monotonic()
        connection.request("GET", f"/v1/{path}?index={index}{query}")
        assert int(connection.getresponse().headers["X-Consul-Index"]) == index
    assert time.monotonic() - began >= seconds and lives(api, longer)


def a_query_waits_as_long_as_it_asks(api):
    api.register("quiet")
    check_wait(api, "catalog/service/quiet", "&wait=5s", 5)


def a_query_waits_five_minutes_by_default(api):
    api.put("kv/five", "1")
    check_wait(api, "kv/five", "", 300)


def a_query_waits_at_most_ten_minutes(api):
    api.put("kv/ten", "1")
    check_wait(api, "kv/ten", "&wait=1h", 600)


def a_change_ends_a_query(api):
    api.put("kv/woken", "1")
    api.register("woken", Check={"TTL": "1h"})
    session = api.session()
    for path, change in (
        ("kv/woken", lambda: api.acquire("woken", session)),
        ("kv/woken", lambda: api.put(f"session/destroy/{session}")),
        ("kv/woken", lambda: api.must("DELETE", "kv/woken")),
        ("health/service/WOKEN", lambda: api.put("agent/check/pass/service:woken")),
        ("health/service/woken", lambda: api.register("Woken")),
        ("catalog/service/woken", lambda: api.put("agent/service/deregister/Woken")),
    ):
        before = api.ask("GET", path)
        waiting = in_background(lambda path=path, index=before.index: api.ask("GET", f"{path}?index={index}"))
        change()
        wait_for(lambda waiting=waiting: waiting)
        assert waiting[0].index > before.index, path


def a_ttl_check_fails_after_its_ttl(api):
    began = time.monotonic()
    api.register("silent", Check={"TTL": "12s", "Status": "passing"})
    longer = api.session(TTL="10s")
    wait_for(lambda: state_of(api, "silent") == "critical")
    assert time.monotonic() - began >= 12 and lives(api, longer)


def a_critical_service_stays_for_a_minute_at_least(api):
    began = time.monotonic()
    api.register("reaped", Check={"TTL": "1s", "DeregisterCriticalServiceAfter": "1s"})
    api.register("kept", Check={"TTL": "1s"})
    wait_for(lambda: not api.service_ids("reaped"))
    assert time.monotonic() - began >= 60 and api.service_ids("kept") == ["kept"]


def an_interval_is_a_second_at_least(api):
    runs = []
    with target(lambda: runs.append(time.monotonic()) or 200) as url:
        began = time.monotonic()
        api.register("eager", Check={"HTTP": url, "Interval": "1ms"})
        wait_for(lambda: len(runs) > 5)
    # cairn moves each run by up to a tenth of the interval.
    assert runs[5] - began >= 4.5


def check_slow_target(api, name, seconds, begin, end, **check):
    with target(lambda: time.sleep(seconds) or 200) as url:  # allowed-sleep: the target's slowness is the subject
        api.register(name, Check={"HTTP": url, "Interval": "1s", "Status": begin, **check})
        wait_for(lambda: state_of(api, name) == end)


def a_check_waits_longer_than_its_interval(api):
    check_slow_target(api, "slow", 7, "critical", "passing")


def a_check_waits_ten_seconds_by_default(api):
    check_slow_target(api, "too-slow", 13, "passing", "critical")


def a_check_waits_for_its_own_timeout(api):
    check_slow_target(api, "patient", 13, "critical", "passing", Timeout="20s")


def by_default_each_run_decides(api):
    # cairn would delay a fifth change of one check.
    assert states_after(api, "plain", [200, 500, 204]) == ["passing", "critical", "passing"]
    assert states_after(api, "other", [429, 404, 302]) == ["warning", "critical", "passing"]


def thresholds_count_the_run_that_decides(api):
    statuses = [200, 200, 500, 500, 500, 200, 200]
    states = states_after(api, "counted", statuses, FailuresBeforeCritical=3, SuccessBeforePassing=2)
    assert states[1:] == ["passing", "passing", "passing", "critical", "critical", "passing"]


SCENARIOS = [
    a_session_lasts_two_ttls,
    a_renewal_gives_two_ttls_again,
    the_default_lock_delay_is_15_seconds,
    a_lock_delay_is_at_most_a_minute,
    a_query_waits_as_long_as_it_asks,
    a_query_waits_five_minutes_by_default,
    a_query_waits_at_most_ten_minutes,
    a_change_ends_a_query,
    a_ttl_check_fails_after_its_ttl,
    a_critical_service_stays_for_a_minute_at_least,
    an_interval_is_a_second_at_least,
    a_check_waits_longer_than_its_interval,
    a_check_waits_ten_seconds_by_default,
    a_check_waits_for_its_own_timeout,
    by_default_each_run_decides,
    thresholds_count_the_run_that_decides,
]


@pytest.fixture(scope="module")
def running(request, consul, cairn):
    """Starts the scenarios of all selected tests."""
    apis = {"consul": consul, "cairn": cairn}
    selected = [item.callspec.params for item in request.session.items if item.module is request.module]
    with concurrent.futures.ThreadPoolExecutor(len(selected)) as pool:
        yield {(one["scenario"], one["side"]): pool.submit(one["scenario"], apis[one["side"]]) for one in selected}


@pytest.mark.parametrize("side", ["consul", "cairn"])
@pytest.mark.parametrize("scenario", SCENARIOS)
def test_time(running, scenario, side):
    running[scenario, side].result()
