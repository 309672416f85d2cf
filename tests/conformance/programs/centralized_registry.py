"""The registry client of the first text, §4.1.

Corrections: none; the registry's URL is the program's argument instead of http://localhost:8080.
"""

import sys

import requests


class CentralizedRegistry:
    def __init__(self, url):
        self.url = url

    def register(self, name, address):
        data = {"name": name, "address": address}
        requests.post(self.url + "/register", json=data)

    def unregister(self, name):
        requests.delete(self.url + "/unregister/" + name)

    def discover(self, name):
        response = requests.get(self.url + "/discover/" + name)
        return response.json()["address"]


if __name__ == "__main__":
    registry = CentralizedRegistry(sys.argv[1])
    registry.register("service1", "192.168.1.1")
    print(registry.discover("service1"))  # prints 192.168.1.1
    registry.unregister("service1")
