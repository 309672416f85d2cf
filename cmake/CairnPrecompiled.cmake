# Precompiled headers: cmake/precompiled_NAME.h. No source file may rely on them, because the `dev` preset has none.

# The default header. A folder selects another with `set(cairn_precompiled NAME)`, and `none` selects no header.
set(cairn_precompiled messages)

function(cairn_use_precompiled target name)
  if(CAIRN_PRECOMPILED_HEADERS AND NOT name STREQUAL "none")
    target_precompile_headers(${target} REUSE_FROM cairn_precompiled_${name})
  endif()
endfunction()

# cairn_precompiled_header(NAME HEADER target...): GCC uses the result only for files that have the same flags.
function(cairn_precompiled_header name header)
  set(target cairn_precompiled_${name})
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(${target} PRIVATE cairn_flags protobuf::libprotobuf absl::statusor ${ARGN})
  # Angle brackets keep the clone's path out of the generated header, and so out of the compiler cache's keys.
  target_precompile_headers(${target} PRIVATE <cmake/precompiled_${header}.h>)
  if(NOT header STREQUAL "base")
    add_dependencies(${target} cairn_proto_headers)
  endif()
endfunction()

if(CAIRN_PRECOMPILED_HEADERS)
  file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
  cairn_precompiled_header(base base)
  cairn_precompiled_header(uninstrumented base cairn_uninstrumented)
  cairn_precompiled_header(messages messages)
  if(CAIRN_PROGRAMS)
    cairn_precompiled_header(sockets sockets Boost::headers nlohmann_json::nlohmann_json)
    cairn_precompiled_header(client client gRPC::grpc++ nlohmann_json::nlohmann_json)
  endif()
  if(CAIRN_TESTS)
    cairn_precompiled_header(test test GTest::gmock cairn_test_flags)
  endif()
endif()
