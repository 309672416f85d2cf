"""The pages read little of a cluster with a million keys, 10,000 services and a fleet of 100,000 instances."""

import fleet
import pytest
from browser import DESKTOP, PHONE
from harness.waiting import despite_elections

KEYS = 1_000_000
SERVICES = 10_000
MAX_BYTES = 500_000


@pytest.fixture(scope="module", autouse=True)
def _filled(cluster):
    api = cluster.api
    with cluster.connect(cluster.leader()) as client:
        for start in range(0, KEYS, 125):
            request = api.TxnRequest()
            for number in range(start, start + 125):
                put = request.success.add().request_put
                put.key, put.value = f"large/{number // 10_000:02}/{number:06}".encode(), b"value"
            despite_elections(lambda request=request: client.KV.Txn(request, timeout=60))


def transferred(console):
    """Returns the bytes of the page's calls. Repeated reads count too."""
    return console.script("return performance.getEntriesByType('resource').reduce((a, b) => a + b.transferSize, 0)")


def test_a_million_keys(console):
    console.open("keys")
    console.expect("large/\t(a folder with 1,000,000 keys)")
    console.click("large/")
    console.expect_rows(f"{folder:02}/" for folder in range(50))
    assert console.text("tbody").count("10,000 keys") == 50
    console.click("Next page")
    console.click("99/")
    console.expect_rows(str(number) for number in range(990_000, 990_050))
    console.fill("Key begins with", "large/77/777777")
    console.click("777777")
    console.expect("Created")
    assert transferred(console) < MAX_BYTES


def test_ten_thousand_services(console, calls):
    names = [f"service-{number:04}" for number in range(SERVICES)]
    for start in range(0, SERVICES, 1000):
        calls.register(*({"service": name, "id": "a"} for name in names[start : start + 1000]))
    calls.post("/v1/registry/drain", instance={"service": names[2500], "id": "a"})
    console.open("services")
    console.expect_rows([names[2500], *names[:49]])
    console.fill("Name contains", "ice-999")
    console.expect_rows(names[9990:])
    assert transferred(console) < MAX_BYTES

    console.open("services", show="failing")
    console.expect_rows([names[2500]])


def test_each_page_of_a_fleet_loads_little_and_fits_the_screen(console, calls):
    fleet.fill(calls)
    largest = {"namespace": fleet.NAMESPACE, "service": fleet.service_name(0)}
    pages = [
        ("overview", {}, f"{fleet.service_name(0)} (4,700 of 5,000)"),
        ("services", {"namespace": fleet.NAMESPACE}, "1 of 951 services failing, 1 partly healthy"),
        ("service", largest, "4,700 of 5,000 instances healthy"),
        ("instances", {"filter": "zone:europe-west4-a"}, "33,334 instances found"),
        ("instances", {"address": fleet.address_of(7)}, "10 instances found"),
        ("configs", {}, "1 to 50 of 2,000"),
        ("leases", {}, "1 to 20 of 2,000"),
    ]
    for page, parameters, text in pages:
        console.resize(DESKTOP)
        console.script("performance.clearResourceTimings()")
        console.open(page, **parameters)
        console.expect(text)
        assert transferred(console) < MAX_BYTES, page
        for size in (DESKTOP, PHONE):
            console.resize(size)
            fits = console.script("const all = document.documentElement; return all.scrollWidth <= all.clientWidth")
            assert fits, page
