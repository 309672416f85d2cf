# etcd's v3 API.
cairn_protocol(cairn_etcd
  SOURCES protocol.cc cluster_service.cc contender.cc door.cc door_context.cc election_service.cc
          etcd_error.cc header.cc
          keep_alive_stream.cc kv_service.cc lease_service.cc lock_queue.cc lock_service.cc maintenance_service.cc
          observe_stream.cc range_stream.cc snapshot_stream.cc waiting_calls.cc watch_service.cc
  LINK cairn_backup cairn_watch)
