# The Spring Boot starter of client/java, in real applications on Boot 3.5 and 4.
foreach(name beans condition consul rollouts start stock_client)
  add_test(NAME spring_starter_${name}
    COMMAND ${time_limit} 1800 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider
            ${CMAKE_CURRENT_SOURCE_DIR}/test_starter_${name}.py)
  set_tests_properties(spring_starter_${name} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "needs Maven"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  needs_packages(spring_starter_${name})
endforeach()
