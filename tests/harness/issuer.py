"""An issuer of JWTs on loopback. PyJWT signs its tokens.

with Issuer(folder) as issuer:
    issuer.trust(cluster.root, user="ann")
    ann = cluster.caller(token=issuer.token())
"""

import http.server
import json
import ssl
import threading
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from .auth import change
from .cluster import free_port
from .tls import Authority

SUBJECT = "system:serviceaccount:shop:web"
_CURVES = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}


class Key:
    def __init__(self, name, algorithm="ES256", bits=2048):
        self.name, self.algorithm = name, algorithm
        curve = _CURVES.get(algorithm)
        self.private = ec.generate_private_key(curve()) if curve else rsa.generate_private_key(65537, bits)

    def jwk(self):
        public = self.private.public_key()
        if self.algorithm not in _CURVES:
            return json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(public)) | {"kid": self.name}
        size, point = (public.key_size + 7) // 8, public.public_numbers()
        x, y = (jwt.utils.base64url_encode(each.to_bytes(size, "big")).decode() for each in (point.x, point.y))
        return {"kty": "EC", "crv": f"P-{public.key_size}", "x": x, "y": y, "kid": self.name}


class Issuer:
    """Serves the discovery and `keys` by https. `answers` replaces the status, headers and body of a path."""

    def __init__(self, folder):
        self.ca = Authority(folder / "issuer")
        self.keys, self.answers, self.requests = [Key("one")], {}, []
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer.requests.append((self.path, self.headers["Authorization"]))
                status, headers, body = issuer.answers.get(self.path) or (200, {}, issuer._document(self.path))
                self.send_response(status)
                for name, value in {"Content-Length": len(body), **headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler)
        identity, context = self.ca.issue("issuer", ["127.0.0.1"]), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.cert, identity.key)
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def _document(self, path):
        return self.key_set() if path == "/keys" else json.dumps({"issuer": self.url, "jwks_uri": f"{self.url}/keys"})

    def key_set(self):
        return json.dumps({"keys": [key.jwk() for key in self.keys]})

    def claims(self, seconds=600, **changes):
        """A change to None removes a claim."""
        claims = {"iss": self.url, "aud": "cairn", "sub": SUBJECT, "exp": int(time.time()) + seconds} | changes
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, key=None, headers=None, **changes):
        key = key or self.keys[-1]
        return jwt.encode(self.claims(**changes), key.private, key.algorithm, {"kid": key.name} | (headers or {}))

    def trust(self, root, user=None, **settings):
        """Adds or replaces the issuer `k8s`, and binds SUBJECT to `user`."""
        issuer = {"name": "k8s", "url": self.url, "audience": "cairn", "ca_pem": self.ca.cert.read_bytes()}
        change(root.Access.PutIssuer, issuer=issuer | settings, replace=True)
        if user:
            binding = {"user": user, "claims": [{"name": "sub", "value": SUBJECT}]}
            change(root.Access.AddBinding, issuer="k8s", binding=binding)

    def stop(self):
        self._server.shutdown()
        self._server.server_close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
