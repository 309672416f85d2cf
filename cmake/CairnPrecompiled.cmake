# Precompiled headers: cmake/precompiled_NAME.h. No source file may rely on them, because the `dev` preset has none.

function(cairn_use_precompiled target name)
  if(CAIRN_PRECOMPILED_HEADERS)
    target_precompile_headers(${target} REUSE_FROM cairn_precompiled_${name})
    target_link_libraries(${target} PRIVATE $<LINK_ONLY:cairn_net>) # The header refers to functions of Asio.
  endif()
endfunction()

# cairn_precompiled_header(NAME target...): GCC uses the result only for files that have the same flags.
function(cairn_precompiled_header name)
  set(target cairn_precompiled_${name})
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(${target} PRIVATE cairn_flags protobuf::libprotobuf absl::statusor Boost::headers
                                          nlohmann_json::nlohmann_json ${ARGN})
  # Angle brackets keep the clone's path out of the generated header, and so out of the compiler cache's keys.
  target_precompile_headers(${target} PRIVATE <cmake/precompiled_${name}.h>)
  add_dependencies(${target} cairn_proto_headers)
endfunction()

if(CAIRN_PRECOMPILED_HEADERS AND CAIRN_PROGRAMS)
  file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
  cairn_precompiled_header(server)
  if(CAIRN_TESTS)
    cairn_precompiled_header(test GTest::gmock cairn_test_flags)
  endif()
endif()
