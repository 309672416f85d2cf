# The parts of the soak. soak.py itself is a command of its own (README.md).
add_test(NAME soak_parts COMMAND ${time_limit} 900 /usr/bin/python3 -B -m pytest -q -p no:cacheprovider --tb=short
                                 ${CMAKE_CURRENT_SOURCE_DIR}/test_soak.py)
set_tests_properties(soak_parts PROPERTIES ENVIRONMENT CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR})
