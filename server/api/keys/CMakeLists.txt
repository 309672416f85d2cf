# etcd's keys over plain HTTP: /kv/KEY.
cairn_protocol(cairn_keys_api
  SOURCES protocol.cc kv_door.cc kv_events.cc kv_json.cc kv_listing.cc kv_request.cc kv_wait.cc kv_writes.cc
  LINK cairn_http cairn_kernel cairn_watch)
