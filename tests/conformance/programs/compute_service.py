"""The service provider of the second text, §4.

Corrections:
- `consul.agent_service_register(name, port, check=None)` does not exist: it is `consul.agent.service.register`, with
  the port named.
- The ports of the HTTP server and of Consul are settings, so that provider and consumer need not share port 5000.
"""

import os

from consul import Consul
from flask import Flask, jsonify, request

app = Flask(__name__)
consul = Consul(port=int(os.environ.get("CONSUL_PORT", 8500)))


@app.route("/compute", methods=["POST"])
def compute():
    data = request.get_json()
    result = data["x"] * data["y"]
    return jsonify({"result": result})


@app.route("/register", methods=["POST"])
def register():
    data = request.get_json()
    service_name = data["service_name"]
    service_port = data["service_port"]
    consul.agent.service.register(service_name, port=service_port, check=None)
    return jsonify({"message": "Service registered"})


if __name__ == "__main__":
    app.run(host="127.0.0.1", port=int(os.environ.get("PORT", 5000)))
