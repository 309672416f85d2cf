cairn_test(etcd_door_test
  SOURCES
    cluster_service_test.cc
    etcd_door_test.cc
    header_test.cc
    maintenance_service_test.cc
    snapshot_stream_test.cc
    watch_service_test.cc
  LINK mvcc_store_disk cairn_etcd cairn_watch cairn_rpc cairn_mvcc cairn_storage cairn_proto_grpc
  LABELS unit)
