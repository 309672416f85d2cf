cairn_library(cairn_durable_file SOURCES durable_file.cc LINK cairn_common)

# The client library: the whole API over grpc++.
set(cairn_precompiled client)
cairn_library(cairn_client WARM
  SOURCES backoff.cc balancer.cc client.cc client_cluster.cc config_client.cc config_follower.cc config_snapshot.cc
          config_watcher.cc credential_files.cc endpoint.cc endpoint_pool.cc error.cc homecoming.cc
          instance_set.cc lease_keeper.cc login.cc
          registration_keeper.cc registry_client.cc registry_watcher.cc resuming_stream.cc service_resolver.cc
          service_snapshot.cc snapshot_envelope.cc watcher.cc
  LINK cairn_balance cairn_common cairn_durable_file cairn_proto_grpc cairn_x509 PkgConfig::XXHASH)
add_library(cairn::client ALIAS cairn_client)
if(NOT CAIRN_PROGRAMS)
  return()
endif()

# The command line. Each folder links only folders that come before it.
set(cairn_unit client)
add_subdirectory(terminal)
add_subdirectory(offline)
add_subdirectory(gossip)
add_subdirectory(agent)
add_subdirectory(bridge)
add_subdirectory(cli)
add_subdirectory(cairn)
