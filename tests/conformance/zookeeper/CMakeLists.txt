# Programs that use ZooKeeper, each against three members.
foreach(name curator dubbo java_client kafka other_clients patroni spring)
  add_test(NAME zookeeper_program_${name}
    COMMAND ${time_limit} 1200 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider --tb=short
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(zookeeper_program_${name} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "^s+ +.100%"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  needs_packages(zookeeper_program_${name})
endforeach()
