"""The configuration client of the first text, §4.2, with Debian's python3-etcd.

Corrections: etcd.Client takes a host and a port, not "127.0.0.1:2379", and dials port 4001 unless it is told another; the
endpoints are the program's arguments.
"""

import sys

import etcd


class ConfigurationServer:
    def __init__(self, hosts):
        self.clients = [etcd.Client(host=host.split(":")[0], port=int(host.split(":")[1])) for host in hosts]

    def get_config(self, key):
        config = None
        for client in self.clients:
            try:
                response = client.read(key)
                config = response.value
                break
            except etcd.EtcdKeyNotFound:
                continue
        return config

    def set_config(self, key, value):
        for client in self.clients:
            client.write(key, value)


if __name__ == "__main__":
    server = ConfigurationServer(sys.argv[1:])
    server.set_config("/config/service1", "192.168.1.1")
    print(server.get_config("/config/service1"))  # prints 192.168.1.1
    server.set_config("/config/service1", "192.168.1.2")
    print(server.get_config("/config/service1"))  # prints 192.168.1.2
