# Spring Cloud Config and Eureka, judged by Spring's own servers and by Spring Boot Admin.
add_test(NAME spring_reference
  COMMAND ${time_limit} 900 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(spring_reference PROPERTIES LABELS conformance
  SKIP_REGULAR_EXPRESSION "needs Maven"
  ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
needs_packages(spring_reference)
