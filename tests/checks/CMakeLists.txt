# Rules of the tree, each a test.
foreach(rule raft-is-pure no-sleeps-in-tests no-machine-paths no-wall-clock one-definition apis-open-no-ports
             no-old-levels formatted)
  add_test(NAME tree_${rule} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_tree.py ${rule} ${CMAKE_SOURCE_DIR})
  set_tests_properties(tree_${rule} PROPERTIES LABELS tree)
endforeach()

add_test(NAME tree_folder-order COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/folder_order.py)
add_test(NAME tree_local-names COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/local_names.py ${CMAKE_BINARY_DIR})
add_test(NAME tree_links COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/links.py)
add_test(NAME tree_client-versions COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/client_versions.py)
set_tests_properties(tree_client-versions tree_folder-order tree_links tree_local-names
                     PROPERTIES LABELS tree ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

foreach(tool clang-tidy ruff shellcheck mypy gofmt)
  add_test(NAME lint_${tool}
           COMMAND ${time_limit} 4800 /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lint.py ${tool} ${CMAKE_BINARY_DIR})
  set_tests_properties(lint_${tool} PROPERTIES LABELS lint COST 200)
endforeach()
set_tests_properties(lint_gofmt PROPERTIES SKIP_RETURN_CODE 77)
# With a cold cache, this test is the longest, so it starts first.
set_tests_properties(lint_clang-tidy PROPERTIES COST 5000)
# It needs a JVM, so only ./test --all and .ci/run run it.
find_program(CAIRN_MAVEN mvn)
if(CAIRN_MAVEN)
  add_test(NAME lint_java COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java/lint.sh ${CMAKE_BINARY_DIR})
  set_tests_properties(lint_java PROPERTIES LABELS packages RESOURCE_LOCK packages)
endif()

foreach(name compiler_cache lint_cache run_ctest time_limit)
  add_test(NAME checks_${name}
    COMMAND /usr/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(checks_${name} PROPERTIES LABELS unit TIMEOUT 300)
endforeach()
# This test consists of builds, so it has no time limit.
set_property(TEST checks_compiler_cache PROPERTY TIMEOUT)

# What ./run builds where nothing is built yet, from nothing but its packages.
add_test(NAME tree_builds-without-tests
         COMMAND sh -c "cmake -G Ninja -DCAIRN_TESTS=OFF -DCAIRN_BENCHMARKS=OFF -S ${CMAKE_SOURCE_DIR} -B without_tests && \
ninja -C without_tests -n cairnd cairn simulate")
set_tests_properties(tree_builds-without-tests PROPERTIES LABELS tree)
