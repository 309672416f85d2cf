# The client libraries of client/python, client/go and client/node, each installed outside the checkout.
# test_NAME.py is the test library_NAME.
file(GLOB library_tests CONFIGURE_DEPENDS test_*.py)
foreach(path ${library_tests})
  cmake_path(GET path STEM name)
  string(REGEX REPLACE "^test_" "library_" name ${name})
  add_test(NAME ${name}
    COMMAND ${time_limit} 900 /usr/bin/python3 -m pytest -q -p no:cacheprovider --tb=short --server=${CAIRN_UNDER_TEST}
            ${path})
  set_tests_properties(${name} PROPERTIES LABELS libraries COST 100 # They are long, so they start early.
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
set_property(TEST library_feature_flags library_platform_days library_real_prometheus APPEND PROPERTY LABELS packages)
