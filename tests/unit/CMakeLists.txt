# These folders mirror the source folders. Each test program costs compile time, so a program may also list files of
# other folders, as ${unit}/FOLDER/FILE. The folders below declare the programs.
set(unit ${CMAKE_CURRENT_SOURCE_DIR})
foreach(folder
    client
    client/agent
    common/balance
    common/formats
    raft
    server
    server/api/admin
    server/api/config
    server/api/consul
    server/api/dns
    server/api/etcd
    server/api/keys
    server/api/metrics
    server/api/registry
    server/api/spring_config
    server/api/v2keys
    server/core/guard
    server/core/lease
    server/core/node
    server/core/watch
    server/services/access
    server/services/config
    server/services/health
    server/services/registry
    server/wire/http
    server/wire/rpc
    server/wire/transport
    storage/auth
    storage/disk
    storage/mvcc
    storage/recovery
    storage/tables/config)
  add_subdirectory(${folder})
endforeach()
