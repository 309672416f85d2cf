# cairn agent: the services of one machine. docs/reference/agent.md explains the settings; `cairn agent --check` reads the
# file and says what is wrong with it. The members to talk to: CAIRN_ENDPOINTS or --endpoints.

# Where programs of this machine ask: loopback only; `none` for no endpoint.
listen: 127.0.0.1:8501

# What is watched is kept here, for a start while the cluster is away.
snapshot-dir: /var/lib/cairn-agent

# Answers DNS queries about the watched services.
# dns: 127.0.0.1:8600

# Without a cluster, agents find each other's services by gossip (docs/guides/gossip.md).
# cluster: none
# gossip:
#   key-file: /etc/cairn/gossip.key
#   join: [10.0.0.8, 10.0.0.9]
#   interface: eth0               # where the agent finds its address; any when left out

services:
  - service: compute
    address: 10.0.0.7:5000        # as others reach it; with gossip, ":5000" takes the agent's address
    # id: compute-1               # address and port when left out
    # namespace: default
    # ports: [metrics=9100/http]  # further ones
    # zone: north
    # version: "1.4"
    # weight: 1
    # priority: 0
    # tags: [blue]
    # metadata: {rack: "12"}
    # ttl: 15s                    # without the agent it turns critical after so long
    # remove-after: 45s           # and is removed after so long again; three TTLs when left out
    # on-stop: deregister         # or drain, or keep
    checks:
      - http: http://127.0.0.1:5000/health
        # name: http
        # interval: 10s
        # timeout: 5s
        # passing-after: 1        # results in a row
        # failing-after: 2
      # - tcp: 127.0.0.1:5000
      # - grpc: 127.0.0.1:5001/compute.Compute
      # - command: [/usr/local/bin/check-compute, --quick]

# Services that programs of this machine look for.
watch:
  - storage
  # - {namespace: prod, service: billing}

# Files rendered from configurations, anew whenever a release changes them. Under systemd they need the drop-in
# /usr/share/cairn/cairn-agent-files.conf.
# files:
#   - config: acme/prod/shop              # the namespace
#     template: /etc/cairn/templates/shop.conf
#     target: /etc/shop/shop.conf
#     check: [shop, --test-config, "{}"]  # {} is the new file, before it is in its place
#     reload: [systemctl, try-reload-or-restart, shop]
#     # mode: "0640"                      # that of the file there when left out
#     # labels: {rack: "12"}              # what a rollout selects by
#     # zone: north
#     # client-id: host7:shop             # host and target when left out
#     # health-of: shop                   # one of the services; a rollout sees its checks
#     # start-marker: /run/shop.pid       # if the program reads the file only at its start
#     # debounce: 500ms
#     # check-timeout: 10s
#     # reload-timeout: 30s

# Answers Consul's clients on this host, in place of Consul's agent (docs/protocols/consul.md).
# consul:
#   listen: 127.0.0.1:8500
#   # default-token-file: /etc/cairn/web.token  # for requests without a token
#   # host-ttl: 30s
#   # config-dir: /etc/consul.d                 # Consul's JSON files of services and checks, or none
