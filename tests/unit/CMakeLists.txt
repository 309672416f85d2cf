# These folders mirror the source folders. A test may also list files of other folders, as ${unit}/FOLDER/FILE.
set(unit ${CMAKE_CURRENT_SOURCE_DIR})

# unit_folders(UNIT folder...): the tests of these folders share the program UNIT_tests (cmake/CairnTests.cmake).
function(unit_folders cairn_test_unit)
  foreach(folder ${ARGN})
    add_subdirectory(${folder})
  endforeach()
endfunction()

unit_folders(base common/balance common/formats common/mdns raft)
unit_folders(disk storage/disk storage/recovery)
unit_folders(store storage/auth storage/mvcc storage/tables/config storage/tables/zookeeper)
unit_folders(wire server/wire/rpc server/wire/http server/wire/peer_book server/wire/transport)
unit_folders(core server/core/guard server/core/lease server/core/node server/core/watch)
unit_folders(services server/services/access server/services/config server/services/events server/services/health
                      server/services/history server/services/journal server/services/listing server/services/registry)
unit_folders(api server server/api/admin server/api/config server/api/consul server/api/dns server/api/etcd
                 server/api/keys server/api/metrics server/api/registry server/api/spring_config server/api/v2keys)
unit_folders(client client client/agent)
