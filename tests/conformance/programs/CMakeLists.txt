# Small programs that use the registry, Consul's API and etcd v2 as their users do, against three members. By hand:
#   /usr/bin/python3 -m pytest tests/conformance/programs/test_consul_programs.py
function(seed_test name)
  # Debian's interpreter: it has Debian's python3-requests, python3-consul, python3-etcd and python3-flask.
  add_test(NAME seed_${name}
    COMMAND ${time_limit} 300 /usr/bin/python3 -m pytest -q -p no:cacheprovider --tb=short --server=${CAIRN_UNDER_TEST}
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(seed_${name} PROPERTIES LABELS conformance
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

seed_test(registry_program)
seed_test(configuration_program)
seed_test(consul_programs)
seed_test(consul_catalog)
seed_test(prometheus)
needs_packages(seed_prometheus)
set_tests_properties(seed_prometheus PROPERTIES SKIP_REGULAR_EXPRESSION "1 skipped")
seed_test(prometheus_eureka)
needs_packages(seed_prometheus_eureka)
set_tests_properties(seed_prometheus_eureka PROPERTIES SKIP_REGULAR_EXPRESSION "1 skipped")
seed_test(consul_keys)
seed_test(node_consul)
needs_packages(seed_node_consul)
