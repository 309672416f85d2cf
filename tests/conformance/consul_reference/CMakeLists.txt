# Consul's API, judged by a real Consul and a real Nomad from conda-forge.
foreach(name random_calls defaults times nomad agent_clients agent_faults)
  add_test(NAME consul_${name}
    COMMAND ${time_limit} 1200 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider --tb=short
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(consul_${name} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "^s+ +.100%"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  needs_packages(consul_${name})
endforeach()
