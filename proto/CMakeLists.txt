# Messages and services. cairn_proto holds messages only (the server links no grpc++);
# cairn_proto_grpc adds grpc++ stubs for the client, tests and benchmarks.

set(cairn_precompiled base)
if(CAIRN_SANITIZE MATCHES address)
  set(cairn_precompiled uninstrumented)
endif()

# Compiles protos (paths from the source root) to <build>/<path>.pb.{h,cc}, or .grpc.pb.{h,cc} with GRPC.
# Sets `out` to the generated sources.
function(cairn_generate out)
  cmake_parse_arguments(ARG "GRPC" "" "PROTOS" ${ARGN})
  set(sources)
  # Unchanged outputs keep their time, so a change of one proto does not rebuild the users of the others.
  set(fresh ${CMAKE_CURRENT_BINARY_DIR}/fresh)
  file(MAKE_DIRECTORY ${fresh})
  foreach(proto ${ARG_PROTOS})
    string(REGEX REPLACE "\\.proto$" "" stem ${proto})
    if(ARG_GRPC)
      set(stem ${stem}.grpc)
      set(flags --grpc_out=${fresh} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
    else()
      set(flags --cpp_out=${fresh})
    endif()
    add_custom_command(
      OUTPUT ${PROJECT_BINARY_DIR}/${stem}.pb.cc ${PROJECT_BINARY_DIR}/${stem}.pb.h
      COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} ${flags} ${PROJECT_SOURCE_DIR}/${proto}
      COMMAND ${CMAKE_COMMAND} -E copy_if_different ${fresh}/${stem}.pb.cc ${PROJECT_BINARY_DIR}/${stem}.pb.cc
      COMMAND ${CMAKE_COMMAND} -E copy_if_different ${fresh}/${stem}.pb.h ${PROJECT_BINARY_DIR}/${stem}.pb.h
      DEPENDS ${PROJECT_SOURCE_DIR}/${proto} ${all_protos}
      VERBATIM)
    list(APPEND sources ${PROJECT_BINARY_DIR}/${stem}.pb.cc ${PROJECT_BINARY_DIR}/${stem}.pb.h)
  endforeach()
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

set(messages proto/etcd/auth.proto proto/etcd/authpb.proto proto/etcd/election.proto proto/etcd/kv.proto proto/etcd/lock.proto proto/etcd/rpc.proto
    proto/internal/auth.proto proto/internal/backup.proto proto/internal/command.proto proto/internal/config.proto proto/internal/consul.proto proto/internal/registry.proto proto/internal/options.proto proto/internal/peer.proto proto/internal/snapshot.proto proto/internal/v2keys.proto
    proto/cairn/v1/access.proto proto/cairn/v1/admin.proto proto/cairn/v1/config.proto proto/cairn/v1/overview.proto
    proto/cairn/v1/registry.proto proto/cairn/v1/xds.proto proto/cairn/v1/zookeeper.proto
    proto/internal/etcd_rows.proto proto/internal/zookeeper.proto proto/internal/zookeeper_records.proto
    proto/xds/envoy.proto
    proto/grpc/health.proto proto/grpc/reflection_v1.proto proto/grpc/reflection_v1alpha.proto)
list(TRANSFORM messages PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE all_protos)

cairn_generate(message_sources PROTOS ${messages})
# The generated files have static arrays with equal names, so each is compiled alone.
cairn_library(cairn_messages SEPARATE ${message_sources} LINK protobuf::libprotobuf)
set(cairn_precompiled none)
cairn_library(cairn_proto SOURCES errors.cc LINK cairn_messages absl::status absl::statusor absl::strings)

cairn_generate(service_sources GRPC PROTOS proto/etcd/auth.proto proto/etcd/rpc.proto
    proto/cairn/v1/access.proto proto/cairn/v1/admin.proto proto/cairn/v1/config.proto proto/cairn/v1/registry.proto
    proto/cairn/v1/xds.proto proto/cairn/v1/zookeeper.proto)
cairn_library(cairn_proto_grpc SOURCES ${service_sources} LINK cairn_proto gRPC::grpc++)

# Only agents use these messages, so a change of them does not compile the server again.
cairn_generate(gossip_sources PROTOS proto/internal/gossip.proto)
cairn_library(cairn_gossip_messages SEPARATE ${gossip_sources} LINK protobuf::libprotobuf)

# The same holds for the few files that use these.
cairn_generate(member_set_sources PROTOS proto/internal/member_set.proto)
cairn_library(cairn_member_set_messages SEPARATE ${member_set_sources} LINK protobuf::libprotobuf)

# A project that embeds only the client library needs neither of them.
set_target_properties(cairn_gossip_messages cairn_member_set_messages PROPERTIES EXCLUDE_FROM_ALL ON)

if(CAIRN_SANITIZE MATCHES address)
  target_link_libraries(cairn_member_set_messages PRIVATE cairn_uninstrumented)
  target_link_libraries(cairn_gossip_messages PRIVATE cairn_uninstrumented)
  target_link_libraries(cairn_messages PRIVATE cairn_uninstrumented)
endif()

# For whatever includes messages without linking them: precompiled headers.
add_custom_target(cairn_proto_headers DEPENDS ${message_sources} ${service_sources} ${gossip_sources}
                                              ${member_set_sources})
add_dependencies(cairn_member_set_messages cairn_proto_headers)
add_dependencies(cairn_gossip_messages cairn_proto_headers)
add_dependencies(cairn_messages cairn_proto_headers)
