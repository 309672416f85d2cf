# etcd's v3 API.
cairn_library(cairn_etcd
  SOURCES cluster_service.cc door.cc door_context.cc header.cc keep_alive_stream.cc kv_service.cc lease_service.cc
          maintenance_service.cc snapshot_stream.cc watch_service.cc
  LINK cairn_api_shared cairn_backup cairn_watch)
