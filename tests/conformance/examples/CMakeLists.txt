# client/examples, one language each: stubs are made by the test, then the program runs against three members.
foreach(language python node go)
  add_test(NAME example_${language}
    COMMAND ${time_limit} 300 /usr/bin/python3 -m pytest -q -p no:cacheprovider --tb=short --server=${CAIRN_UNDER_TEST}
            ${CMAKE_CURRENT_SOURCE_DIR}/test_examples.py -k ${language})
  set_tests_properties(example_${language} PROPERTIES LABELS conformance
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
needs_packages(example_node example_go)
