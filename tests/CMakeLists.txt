set(CAIRN_UNDER_TEST ${CMAKE_BINARY_DIR}/cairnd CACHE FILEPATH "Server that the black-box tests start")

add_subdirectory(unit)
add_subdirectory(simulation)
if(CAIRN_SANITIZE)
  # ctest builds the tests of a sanitizer first, at the lowest priority. The compiler thus uses the time in which
  # the cluster tests of the release build wait.
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  add_test(NAME ${cairn_test_prefix}build
           COMMAND nice -n 19 ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} -j ${cores} --target sanitized_tests)
  set_tests_properties(${cairn_test_prefix}build PROPERTIES
    FIXTURES_SETUP ${cairn_test_prefix}programs TIMEOUT 5400 COST 10000)
  return()
endif()
add_subdirectory(checks)
add_subdirectory(api)
add_subdirectory(mutations)
add_subdirectory(conformance)
add_subdirectory(integration)
add_subdirectory(differential)
