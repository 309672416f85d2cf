add_test(NAME limited_go_clients
  COMMAND ${time_limit} 900 /usr/bin/python3 -B -m pytest -q -p no:cacheprovider --tb=short ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(limited_go_clients PROPERTIES LABELS conformance RESOURCE_LOCK load
  ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
needs_packages(limited_go_clients)
