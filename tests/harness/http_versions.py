"""Lets one test run over HTTP/1.1 and over HTTP/2. With CAIRN_HTTP=2, `http_connection` speaks HTTP/2."""

import http.client
import os


def http_connection(host, port=None, *, context=None, **options):
    """Takes the arguments of http.client.HTTPConnection. An ssl.SSLContext as `context` selects TLS."""
    if os.environ.get("CAIRN_HTTP") == "2":
        from .http2_client import Http2Connection  # ./test --quick does not install python3-h2.

        return Http2Connection(host, port, context=context, **options)
    if context is None:
        return http.client.HTTPConnection(host, port, **options)
    return http.client.HTTPSConnection(host, port, context=context, **options)
