"""Signs JWTs of the kind and size of Kubernetes' tokens."""

import json
import time
import uuid
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa

from .cluster import LOGIN, Cluster

URL = "https://kubernetes.default.svc.cluster.local"


class Issuer:
    def __init__(self, cluster: Cluster) -> None:
        """The tokens log in as the load's user."""
        self._key: Any = rsa.generate_private_key(65537, 2048)
        keys = cluster.directory / "keys.json"
        keys.write_text(json.dumps({"keys": [json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(self._key.public_key()))]}))
        cluster.cairn("issuer", "add", "k8s", "--url", URL, "--audience=cairn", f"--keys-file={keys}")
        cluster.cairn("issuer", "bind", "k8s", LOGIN["user"], "--claim=sub=system:serviceaccount:shop:*")

    def token(self) -> str:
        now = int(time.time())
        objects = {kind: {"name": "web", "uid": str(uuid.uuid4())} for kind in ("node", "pod", "serviceaccount")}
        claims = {"iss": URL, "aud": ["cairn"], "sub": "system:serviceaccount:shop:web", "jti": str(uuid.uuid4())}
        times = {"iat": now, "nbf": now, "exp": now + 3600}
        return str(jwt.encode({**claims, **times, "kubernetes.io": objects}, self._key, "RS256"))
