# The web console in headless Chromium, and the checks of its TypeScript.
if(NOT CAIRN_CONSOLE)
  return()
endif()

set(pytest ${time_limit} 1200 /usr/bin/python3 -m pytest -q -p no:cacheprovider)
set(large ${CMAKE_CURRENT_SOURCE_DIR}/test_large_cluster.py)
set(sign_on ${CMAKE_CURRENT_SOURCE_DIR}/test_sign_on.py)
set(prometheus ${CMAKE_CURRENT_SOURCE_DIR}/test_real_prometheus.py)
set(actions messages same_commands setups typed_text unseen_changes ways_on)
list(TRANSFORM actions REPLACE "(.+)" "${CMAKE_CURRENT_SOURCE_DIR}/test_\\1.py")
set(ignored ${large} ${sign_on} ${prometheus} ${actions})
list(TRANSFORM ignored PREPEND --ignore=)
# The files of one test share a browser and their clusters.
add_test(NAME console_pages COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR} ${ignored})
add_test(NAME console_actions COMMAND ${pytest} ${actions})
add_test(NAME console_real_prometheus COMMAND ${pytest} ${prometheus})
add_test(NAME console_sign_on COMMAND ${pytest} ${sign_on})
add_test(NAME console_large COMMAND ${pytest} ${large})
set_tests_properties(console_pages console_actions console_large console_sign_on console_real_prometheus
  PROPERTIES LABELS console COST 300
  ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
set_property(TEST console_large APPEND PROPERTY LABELS long)
set_property(TEST console_sign_on console_real_prometheus APPEND PROPERTY LABELS packages)

add_test(NAME lint_console
         COMMAND ${time_limit} 600 /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/tests/checks/lint.py console ${CMAKE_BINARY_DIR})
set_tests_properties(lint_console PROPERTIES LABELS lint)

# Without the console, no step of cairnd's build uses Node or npm.
add_test(NAME tree_builds-without-console
         COMMAND sh -c "cmake -G Ninja -DCAIRN_CONSOLE=OFF -DCAIRN_TESTS=OFF -DCAIRN_BENCHMARKS=OFF \
-S ${CMAKE_SOURCE_DIR} -B without_console && ninja -C without_console -t commands cairnd >commands.txt && \
grep -q no_console_files commands.txt && ! grep -E 'npm ci|build.mjs' commands.txt")
set_tests_properties(tree_builds-without-console PROPERTIES LABELS tree)
