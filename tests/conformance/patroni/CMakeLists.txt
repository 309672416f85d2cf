# Patroni with PostgreSQL on three of its back ends.
add_test(NAME patroni_one_primary
  COMMAND ${time_limit} 1800 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider --tb=short
          ${CMAKE_CURRENT_SOURCE_DIR}/test_one_primary.py)
set_tests_properties(patroni_one_primary PROPERTIES LABELS conformance
  SKIP_REGULAR_EXPRESSION "^s+ +.100%"
  ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
needs_packages(patroni_one_primary)
