# Member n2 of a cluster of five, all on one machine; it works on while two of them are down.
#   cairnd --config-file=deploy/five-members/n2.yaml     (one process a file; data goes to ./data/n2)
# On machines of their own: put each member's address in place of 127.0.0.1, the same ports 2379 and 2380
# everywhere if you like, and set up TLS as docs/operation/production.md describes. Settings not named here keep the
# defaults of deploy/cairnd.yaml.
name: n2
data-dir: data/n2

# Clients of this member.
listen-client-urls: http://127.0.0.1:23379
advertise-client-urls: http://127.0.0.1:23379

# Its peers.
listen-peer-urls: http://127.0.0.1:23380
initial-advertise-peer-urls: http://127.0.0.1:23380

# The same in all five files.
initial-cluster: n1=http://127.0.0.1:13380,n2=http://127.0.0.1:23380,n3=http://127.0.0.1:33380,n4=http://127.0.0.1:43380,n5=http://127.0.0.1:53380
initial-cluster-state: new
initial-cluster-token: local-five
