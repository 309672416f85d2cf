# etcd's keys over plain HTTP: /kv/KEY.
cairn_library(cairn_keys_api
  SOURCES kv_door.cc kv_events.cc kv_json.cc kv_listing.cc kv_request.cc kv_wait.cc kv_writes.cc
  LINK cairn_api_shared cairn_http cairn_kernel cairn_watch)
