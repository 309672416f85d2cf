set(CAIRN_UNDER_TEST ${CMAKE_BINARY_DIR}/cairnd CACHE FILEPATH "Server that the black-box tests start")

# No other target may have an absolute path as a definition, because it would miss the compiler cache in each clone.
add_library(cairn_test_paths STATIC harness/paths.cc)
target_link_libraries(cairn_test_paths PRIVATE cairn_flags cairn_test_flags)
target_compile_definitions(cairn_test_paths PRIVATE
  CAIRN_SOURCE_DIR="${PROJECT_SOURCE_DIR}" CAIRN_BUILD_DIR="${PROJECT_BINARY_DIR}" CAIRN_UNDER_TEST="${CAIRN_UNDER_TEST}")

add_library(cairn_test_main STATIC harness/test_main.cc)
target_link_libraries(cairn_test_main PRIVATE cairn_flags GTest::gmock cairn_test_flags)

add_subdirectory(unit)
add_subdirectory(simulation)
add_subdirectory(gossip)
add_subdirectory(fuzz)
if(CAIRN_SANITIZE)
  cairn_finish_test_units()
  # ctest builds the tests of a sanitizer first, at the lowest priority. The compiler thus uses the time in which
  # the cluster tests of the main build wait.
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  add_test(NAME ${cairn_test_prefix}build
           COMMAND nice -n 19 ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} -j ${cores} --target sanitized_tests)
  set_tests_properties(${cairn_test_prefix}build PROPERTIES FIXTURES_SETUP ${cairn_test_prefix}programs COST 10000)
  if(CAIRN_SANITIZE MATCHES thread)
    # A member exits at its first race, which fails the test.
    add_dependencies(sanitized_tests cairnd)
    add_test(NAME tsan_cluster COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/integration/faults.py
                                       --seconds 30 --server $<TARGET_FILE:cairnd>)
    # These files use the threads of handshakes, TLS reloads, password hashes and the audit file.
    set(member_tests tsan_cluster)
    foreach(file tls/test_tls_reload.py access/test_fixed_tokens.py access/test_audit.py)
      string(REGEX REPLACE ".*/test_(.*)\\.py" "tsan_\\1" name ${file})
      add_test(NAME ${name} COMMAND /usr/bin/python3 -B -m pytest -q -p no:cacheprovider
                                    ${CMAKE_CURRENT_SOURCE_DIR}/integration/${file} --server $<TARGET_FILE:cairnd>)
      list(APPEND member_tests ${name})
    endforeach()
    set_tests_properties(${member_tests} PROPERTIES
      LABELS threads FIXTURES_REQUIRED tsan_programs RESOURCE_LOCK load TIMEOUT 600
      ENVIRONMENT "TSAN_OPTIONS=halt_on_error=1 suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan_suppressions.txt")
  endif()
  return()
endif()
add_subdirectory(checks)
add_subdirectory(api)
add_subdirectory(released)
add_subdirectory(mutations)
add_subdirectory(conformance)
add_subdirectory(checkers)
add_subdirectory(soak)
add_subdirectory(integration)
add_subdirectory(console)
add_subdirectory(differential)
add_subdirectory(libraries)
add_subdirectory(packages)
cairn_finish_test_units()
