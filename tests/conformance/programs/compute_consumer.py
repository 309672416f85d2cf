"""The service consumer of the second text, §4.

Corrections:
- `requests` is imported.
- In `http://{service_name}:{service_port}/compute` a service name stands where a host belongs: the address and port
  that the registry has for that name are used.
- `consul.catalog.services('compute')` passes an index: the instances of one service are `consul.catalog.service`, whose
  answer is a pair of the index and the instances.
- The ports of the HTTP server and of Consul are settings: provider and consumer would both listen on 5000.
"""

import os

import requests
from consul import Consul
from flask import Flask, jsonify, request

app = Flask(__name__)
consul = Consul(port=int(os.environ.get("CONSUL_PORT", 8500)))


@app.route("/compute", methods=["POST"])
def compute():
    data = request.get_json()
    service_name = data["service_name"]
    _, services = consul.catalog.service(service_name)
    service_address = services[0]["ServiceAddress"]
    service_port = services[0]["ServicePort"]
    service_url = f"http://{service_address}:{service_port}/compute"
    response = requests.post(service_url, json=data)
    result = response.json()
    return jsonify({"result": result["result"]})


@app.route("/discover", methods=["GET"])
def discover():
    _, services = consul.catalog.service("compute")
    return jsonify({"services": services})


if __name__ == "__main__":
    app.run(host="127.0.0.1", port=int(os.environ.get("PORT", 5000)))
