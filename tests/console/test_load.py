"""The page of the busiest callers."""

from browser import PHONE
from harness.auth import ask_http


def test_the_page_names_the_busiest_caller_in_the_chosen_order(console, cluster):
    console.open("overview")
    console.press("g", "l")
    console.expect("all callers make")
    assert console.command() == "cairn top"
    console.click("Written")

    def is_first():
        ask_http(cluster.endpoints[2], "PUT", "/kv/load", "x" * 100_000, source=9)
        return console.texts("tbody tr")[:1] and console.texts("tbody tr")[0].startswith("127.0.0.9")

    console.wait(is_first, "the writer in the first row")
    assert console.command() == "cairn top --sort written"
    console.resize(PHONE)
    assert console.script("const page = document.documentElement; return page.scrollWidth <= page.clientWidth")
    ask_http(cluster.endpoints[2], "DELETE", "/kv/load")
