# ZooKeeper's protocol, judged by Debian's ZooKeeper and by kazoo's own tests.
foreach(name comparison kazoo_suite)
  add_test(NAME zookeeper_${name}
    COMMAND ${time_limit} 900 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(zookeeper_${name} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "needs Debian's package zookeeper"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  needs_packages(zookeeper_${name})
endforeach()
