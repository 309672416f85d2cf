# Precompiled headers: cmake/precompiled_NAME.h. No source file may rely on them, because the `dev` preset has none.

# cairn_use_precompiled(TARGET NAME): does nothing if this build has no such header.
function(cairn_use_precompiled target name)
  if(NOT TARGET cairn_precompiled_${name})
    return()
  endif()
  target_precompile_headers(${target} REUSE_FROM cairn_precompiled_${name})
  if(NOT name MATCHES client)
    target_link_libraries(${target} PRIVATE $<LINK_ONLY:cairn_net>) # The header refers to functions of Asio.
  endif()
endfunction()

# cairn_precompiled_header(NAME HEADER target...): the result fits only files that have the same flags.
function(cairn_precompiled_header name header)
  set(target cairn_precompiled_${name})
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(${target} PRIVATE cairn_flags protobuf::libprotobuf absl::statusor Boost::headers
                                          nlohmann_json::nlohmann_json ${ARGN})
  # Angle brackets keep the clone's path out of the generated header, and so out of the compiler cache's keys.
  target_precompile_headers(${target} PRIVATE <cmake/precompiled_${header}.h>)
  add_dependencies(${target} cairn_proto_headers)
endfunction()

if(CAIRN_PRECOMPILED_HEADERS AND CAIRN_PROGRAMS)
  file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
  cairn_precompiled_header(server server)
  if(CAIRN_LOCAL_BUILD)
    cairn_precompiled_header(server_unoptimised server cairn_test_flags)
    cairn_precompiled_header(client_unoptimised client gRPC::grpc++ cairn_test_flags)
  endif()
  if(CAIRN_TESTS)
    cairn_precompiled_header(test test GTest::gmock cairn_test_flags)
  endif()
endif()
