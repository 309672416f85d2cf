# Messages and services. cairn_proto holds messages only (the server links no grpc++);
# cairn_proto_grpc adds grpc++ stubs for the client, tests and benchmarks.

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

# The client library has stubs for these.
set(services proto/etcd/auth.proto proto/etcd/rpc.proto proto/cairn/v1/access.proto proto/cairn/v1/admin.proto
    proto/cairn/v1/config.proto proto/cairn/v1/events.proto proto/cairn/v1/registry.proto proto/cairn/v1/xds.proto
    proto/cairn/v1/zookeeper.proto)
set(client_messages proto/etcd/authpb.proto proto/etcd/kv.proto ${services})
file(GLOB internal_messages CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} internal/*.proto)
list(REMOVE_ITEM internal_messages proto/internal/consul_agent.proto proto/internal/gossip.proto
     proto/internal/member_set.proto)
set(server_messages proto/cairn/v1/overview.proto proto/etcd/election.proto proto/etcd/lock.proto
    proto/grpc/health.proto proto/grpc/reflection_v1.proto proto/grpc/reflection_v1alpha.proto ${internal_messages}
    proto/xds/envoy.proto)
set(messages ${client_messages} ${server_messages})
list(TRANSFORM messages PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE all_protos)

# Puts, gets, watches and heartbeats use these messages. The others are WARM (cmake/CairnTargets.cmake).
set(hot_messages "etcd/(kv|rpc)|v1/(events|registry)|internal/(auth|command|journal|peer|registry)")

# cairn_messages_object(NAME INCLUDE|EXCLUDE proto...): compiles the hot messages of a list, or its other messages, as
# one object of cairn_messages. A user's program links only the client's objects, so it can have its own copy of
# gRPC's or Envoy's messages.
function(cairn_messages_object name hot)
  set(protos ${ARGN})
  list(FILTER protos ${hot} REGEX "(${hot_messages})\\.proto$")
  cairn_generate(generated PROTOS ${protos})
  set(message_sources ${message_sources} ${generated} PARENT_SCOPE)
  cairn_unity_file(sources ${name} ${generated})
  target_sources(cairn_messages PRIVATE ${sources})
  if(CAIRN_LOCAL_BUILD AND hot STREQUAL "EXCLUDE")
    set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS "${cairn_unoptimised_flags}")
  endif()
endfunction()

cairn_library(cairn_messages LINK protobuf::libprotobuf)
# The hot objects come first, so the linker takes their copies of shared templates.
cairn_messages_object(client_messages INCLUDE ${client_messages})
cairn_messages_object(server_messages INCLUDE ${server_messages})
cairn_messages_object(client_messages_warm EXCLUDE ${client_messages})
cairn_messages_object(server_messages_warm EXCLUDE ${server_messages})
cairn_library(cairn_proto SOURCES errors.cc LINK cairn_messages absl::status absl::statusor absl::strings)

cairn_generate(service_sources GRPC PROTOS ${services})
cairn_library(cairn_proto_grpc UNOPTIMISED SOURCES ${service_sources} LINK cairn_proto gRPC::grpc++)
cairn_use_precompiled(cairn_proto_grpc client_unoptimised)

# Only agents use these messages, so a change of them does not compile the server again.
cairn_generate(gossip_sources PROTOS proto/internal/gossip.proto)
cairn_library(cairn_gossip_messages SEPARATE ${gossip_sources} LINK protobuf::libprotobuf)

# The same holds for the few files that use these.
cairn_generate(member_set_sources PROTOS proto/internal/member_set.proto)
cairn_library(cairn_member_set_messages WARM SEPARATE ${member_set_sources} LINK protobuf::libprotobuf)
cairn_generate(consul_agent_sources PROTOS proto/internal/consul_agent.proto)
cairn_library(cairn_consul_agent_messages WARM SEPARATE ${consul_agent_sources} LINK cairn_messages)

# A project that embeds only the client library needs none of them.
set_target_properties(cairn_consul_agent_messages cairn_gossip_messages cairn_member_set_messages
                      PROPERTIES EXCLUDE_FROM_ALL ON)

if(CAIRN_SANITIZE MATCHES address)
  target_link_libraries(cairn_consul_agent_messages PRIVATE cairn_uninstrumented)
  target_link_libraries(cairn_member_set_messages PRIVATE cairn_uninstrumented)
  target_link_libraries(cairn_gossip_messages PRIVATE cairn_uninstrumented)
  target_link_libraries(cairn_messages PRIVATE cairn_uninstrumented)
endif()

# For whatever includes messages without linking them: precompiled headers.
add_custom_target(cairn_proto_headers DEPENDS ${message_sources} ${service_sources} ${gossip_sources}
                                              ${member_set_sources} ${consul_agent_sources})
add_dependencies(cairn_consul_agent_messages cairn_proto_headers)
add_dependencies(cairn_member_set_messages cairn_proto_headers)
add_dependencies(cairn_gossip_messages cairn_proto_headers)
add_dependencies(cairn_messages cairn_proto_headers)
