# Member n3 of a cluster of three, all on one machine; it works on while one of them is down.
#   cairnd --config-file=deploy/three-members/n3.yaml     (one process a file; data goes to ./data/n3)
# On machines of their own: put each member's address in place of 127.0.0.1, the same ports 2379 and 2380
# everywhere if you like, and set up TLS as docs/operation/production.md describes. Settings not named here keep the
# defaults of deploy/cairnd.yaml.
name: n3
data-dir: data/n3

# Clients of this member.
listen-client-urls: http://127.0.0.1:32379
advertise-client-urls: http://127.0.0.1:32379

# Its peers.
listen-peer-urls: http://127.0.0.1:32380
initial-advertise-peer-urls: http://127.0.0.1:32380

# The same in all three files.
initial-cluster: n1=http://127.0.0.1:12380,n2=http://127.0.0.1:22380,n3=http://127.0.0.1:32380
initial-cluster-state: new
initial-cluster-token: local-three
