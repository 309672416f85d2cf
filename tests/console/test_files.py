"""How members serve the console's files."""

import contextlib
import gzip
import http.client

import pytest
from harness.auth import ask_http
from selenium.common.exceptions import JavascriptException

HEADER_BYTES = 300
FILES = {
    "": "text/html",
    "/": "text/html",
    "/console.js": "text/javascript",
    "/editor.js": "text/javascript",
    "/console.css": "text/css",
}


def get(endpoint, path, **headers):
    with contextlib.closing(http.client.HTTPConnection(endpoint, timeout=60)) as connection:
        connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        response = connection.getresponse()
        return response.status, response.headers, response.read()


def test_every_member_serves_the_files_with_a_strict_policy(cluster):
    for endpoint in cluster.endpoints:
        for path, content_type in FILES.items():
            status, headers, body = get(endpoint, "/console" + path)
            assert (status, headers.get_content_type()) == (200, content_type)
            assert body
            assert headers["x-content-type-options"] == "nosniff"
            policy = headers["content-security-policy"]
            assert "default-src 'none'" in policy
            assert "frame-ancestors 'none'" in policy
            assert "unsafe" not in policy
            assert "*" not in policy


def test_files_are_compressed_only_on_request(cluster):
    path = "/console/console.js"
    _, headers, plain = get(cluster.endpoints[0], path, accept_encoding="gzip;q=0, br")
    assert headers["content-encoding"] is None
    _, headers, compressed = get(cluster.endpoints[0], path, accept_encoding="br, GZIP;q=0.5")
    assert headers["content-encoding"] == "gzip"
    assert gzip.decompress(compressed) == plain


def test_an_unchanged_file_is_not_sent_again(cluster):
    tag = get(cluster.endpoints[0], "/console/console.js")[1]["etag"]
    status, _, body = get(cluster.endpoints[1], "/console/console.js", if_none_match=tag)
    assert (status, body) == (304, b"")
    assert get(cluster.endpoints[1], "/console/console.css", if_none_match=tag)[0] == 200


@pytest.mark.parametrize("path", ["/console/missing.js", "/console/../console.js", "/console/%2e%2e/etc/passwd"])
def test_other_paths_are_not_found(cluster, path):
    assert get(cluster.endpoints[0], path)[0] == 404


def test_the_first_view_takes_at_most_200_kb_and_only_from_the_member(console, calls):
    console.devtools("Network.clearBrowserCache")
    console.driver.get(console.url)
    console.expect("Members")
    entries = console.script("return performance.getEntries().filter((entry) => 'transferSize' in entry)")
    first = {entry["name"]: entry["transferSize"] for entry in reversed(entries)}
    assert all(name.startswith(console.url.removesuffix("console")) for name in first)
    assert first[f"{console.url}/console.js"] > 10_000
    # The overview has the samples of the time that this cluster has run. Five members send at most 90 each, of less
    # than 200 bytes.
    overview = "/cairn.v1.Overview/GetOverview"
    bare = ask_http(calls.endpoint, "POST", overview, {"samplesAfterUnixMs": 1 << 60})[2]
    first[console.url.removesuffix("/console") + overview] = len(bare) + HEADER_BYTES
    assert sum(first.values()) + 5 * 90 * 200 <= 200_000


def test_the_browser_refuses_to_assign_html(console):
    console.open("overview")
    with pytest.raises(JavascriptException, match="TrustedHTML"):
        console.script("document.body.innerHTML = '<b>text</b>'")
    assert "TrustedHTML" in str(console.driver.get_log("browser"))
