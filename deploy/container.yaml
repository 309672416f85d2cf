# The settings of a container that is started without arguments: one member without TLS or logins.
# Publish its port on loopback only, as in -p 127.0.0.1:2379:2379.
listen-client-urls: http://0.0.0.0:2379
advertise-client-urls: http://127.0.0.1:2379
insecure-listen: true
auto-compaction-soft-retention: 1h
