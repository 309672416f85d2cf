# The gRPC server against the clients people use: grpc++, grpcio, grpc-go, grpc-js.
cairn_generate(echo_sources PROTOS tests/conformance/rpc/echo.proto)
cairn_library(rpc_echo_proto UNOPTIMISED SOURCES ${echo_sources} LINK protobuf::libprotobuf)
cairn_generate(echo_service_sources GRPC PROTOS tests/conformance/rpc/echo.proto)
cairn_generate(grpc_service_sources GRPC PROTOS proto/grpc/health.proto proto/grpc/reflection_v1.proto
                                                proto/grpc/reflection_v1alpha.proto)
set(cairn_precompiled client)
cairn_library(rpc_echo_stubs UNOPTIMISED SOURCES ${echo_service_sources} ${grpc_service_sources}
  LINK rpc_echo_proto cairn_proto gRPC::grpc++)

set(cairn_precompiled server)
cairn_program(rpc_echo_server COLD SOURCES echo_server.cc LINK cairn_rpc rpc_echo_proto)
set_target_properties(rpc_echo_server PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(cairn_test_unit client)
cairn_test(rpc_conformance_cpp SOURCES grpcpp_test.cc LINK rpc_echo_stubs LABELS conformance)
add_dependencies(rpc_conformance_cpp rpc_echo_server)

# The other languages run their own test tools; what they need (modules of pinned versions) is fetched by the test itself into the
# build directory.
function(rpc_client_test name)
  add_test(NAME rpc_conformance_${name} COMMAND ${time_limit} 300 ${CMAKE_CURRENT_SOURCE_DIR}/run_client.sh ${name}
    ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/${name} $<TARGET_FILE:rpc_echo_server> $<TARGET_FILE:protobuf::protoc>)
  set_tests_properties(rpc_conformance_${name} PROPERTIES LABELS conformance)
endfunction()
rpc_client_test(python)
rpc_client_test(go)
rpc_client_test(node)
needs_packages(rpc_conformance_go rpc_conformance_node)
