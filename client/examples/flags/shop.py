"""GET /cart/USER,USER,… lists the users that have the flag `cart`. GET /health fails if `pool-size` is 0."""

import http.server

from openfeature import api
from openfeature.contrib.provider.flagd import FlagdProvider
from openfeature.contrib.provider.flagd.config import ResolverType
from openfeature.evaluation_context import EvaluationContext

api.set_provider_and_wait(FlagdProvider(resolver_type=ResolverType.FILE, offline_flag_source_path="flags.json"))
flags = api.get_client()


class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        users = self.path.removeprefix("/cart/").split(",") if self.path.startswith("/cart/") else []
        chosen = [user for user in users if flags.get_boolean_value("cart", False, EvaluationContext(user))]
        self.send_response(200 if flags.get_integer_value("pool-size", 10) > 0 else 500)
        self.end_headers()
        self.wfile.write(f"{','.join(chosen)}\n".encode())


http.server.ThreadingHTTPServer(("127.0.0.1", 9100), Shop).serve_forever()
