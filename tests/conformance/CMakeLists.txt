# needs_packages(TEST...): marks tests that install Go modules or npm packages. They run one at a time, and only
# in ./test --all.
function(needs_packages)
  set_tests_properties(${ARGN} PROPERTIES RESOURCE_LOCK packages)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS packages)
endfunction()

add_subdirectory(rpc)
add_subdirectory(clients)
add_subdirectory(programs)
add_subdirectory(examples)
add_subdirectory(xds)
add_subdirectory(zookeeper_reference)
add_subdirectory(zookeeper)
add_subdirectory(spring_reference)
add_subdirectory(spring_starter)
add_subdirectory(consul_reference)
add_subdirectory(bridge)
add_subdirectory(patroni)
add_subdirectory(limited)

# observers_test(NAME FILE [ONLY expression]): runs a file's cases again, with observers as the only members they reach.
function(observers_test name file)
  cmake_parse_arguments(ARG "" "ONLY" "" ${ARGN})
  add_test(NAME observers_${name}
    COMMAND ${time_limit} 1800 /usr/bin/python3 -B -m pytest -q -rs -p no:cacheprovider --tb=short -k "${ARG_ONLY}"
            ${CMAKE_SOURCE_DIR}/tests/${file})
  set_tests_properties(observers_${name} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "needs Maven and a JDK;it needs Go "
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};CAIRN_OBSERVERS=1")
  needs_packages(observers_${name})
endfunction()

observers_test(kubernetes_storage checkers/test_kubernetes_storage.py)
observers_test(kazoo_suite conformance/zookeeper_reference/test_kazoo_suite.py)
observers_test(curator conformance/zookeeper/test_curator.py ONLY "not flood")
observers_test(consul_keys conformance/programs/test_consul_keys.py)
# That case counts the members, and would count the voter too.
observers_test(consul_programs conformance/programs/test_consul_programs.py ONLY "not status_and_self")
observers_test(spring_cloud_netflix conformance/clients/test_spring_cloud_netflix.py)
observers_test(envoy integration/xds/test_envoy.py)
