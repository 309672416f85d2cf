# `cairn migrate bridge` between cairn and the real Consul, or Spring's Eureka server.
function(bridge_test name file protocol)
  add_test(NAME bridge_${name}_${protocol}
    COMMAND ${time_limit} 1800 /usr/bin/python3 -B -m pytest -q -rs -p no:cacheprovider --tb=short -k "${protocol}"
            ${CMAKE_SOURCE_DIR}/tests/${file})
  set_tests_properties(bridge_${name}_${protocol} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "needs Maven;needs micromamba"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};CAIRN_REAL_REGISTRY=1")
  needs_packages(bridge_${name}_${protocol})
endfunction()

foreach(protocol consul eureka)
  bridge_test(copies integration/bridge/test_copies.py ${protocol})
  bridge_test(spring conformance/bridge/test_spring_move.py ${protocol})
  bridge_test(servers conformance/bridge/test_real_servers.py ${protocol})
endforeach()
bridge_test(keys integration/bridge/test_keys.py consul)
