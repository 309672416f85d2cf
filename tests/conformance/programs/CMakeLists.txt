# Small programs that use the registry, Consul's API and etcd v2 as their users do, against three members. By hand:
#   /usr/bin/python3 -m pytest tests/conformance/programs/test_consul_programs.py
function(program_test name)
  # Debian's interpreter: it has Debian's python3-requests, python3-consul, python3-etcd and python3-flask.
  add_test(NAME program_${name}
    COMMAND ${time_limit} 300 /usr/bin/python3 -m pytest -q -p no:cacheprovider --tb=short --server=${CAIRN_UNDER_TEST}
            ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(program_${name} PROPERTIES LABELS conformance
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

program_test(registry_program)
program_test(configuration_program)
program_test(consul_programs)
set_property(TEST program_consul_programs APPEND PROPERTY LABELS first)
program_test(consul_catalog)
program_test(prometheus)
needs_packages(program_prometheus)
set_tests_properties(program_prometheus PROPERTIES SKIP_REGULAR_EXPRESSION "2 skipped")
program_test(prometheus_eureka)
needs_packages(program_prometheus_eureka)
set_tests_properties(program_prometheus_eureka PROPERTIES SKIP_REGULAR_EXPRESSION "1 skipped")
program_test(consul_keys)
program_test(node_consul)
needs_packages(program_node_consul)
