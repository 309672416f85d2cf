# Other projects' checkers against real members (README.md).
function(checker name)
  list(TRANSFORM ARGN PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  add_test(NAME checkers_${name}
    COMMAND ${time_limit} 3600 /usr/bin/python3 -B -m pytest -q -rsP -p no:cacheprovider --tb=short ${ARGN})
  set_tests_properties(checkers_${name} PROPERTIES SKIP_REGULAR_EXPRESSION "it needs Go "
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};CAIRN_SERVER=${CAIRN_UNDER_TEST}")
endfunction()

checker(histories test_histories.py test_planted_histories.py)
checker(robustness test_robustness.py)
checker(kubernetes_storage test_kubernetes_storage.py)
needs_packages(checkers_histories checkers_robustness checkers_kubernetes_storage)
set_tests_properties(checkers_histories checkers_robustness checkers_kubernetes_storage PROPERTIES COST 400)
set_tests_properties(checkers_robustness PROPERTIES FIXTURES_REQUIRED mutations)
set_tests_properties(checkers_histories PROPERTIES FIXTURES_REQUIRED "mutations;reference")

# Its members elect within half a second, so it must not share the processors with a compiler.
checker(histories_short test_short.py)
set_tests_properties(checkers_histories_short PROPERTIES RUN_SERIAL ON)
