# ctest reads this file before the tests of ./test. It makes each test record its times for longest_steps.py, and
# pytest name its skipped cases for skips.py.
set(timed ${CMAKE_CURRENT_LIST_DIR}/../../cmake/timed.sh)
function(add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "" "")
  set(report)
  if(ARG_UNPARSED_ARGUMENTS MATCHES ";-m;pytest;")
    set(report -rfEs)
  endif()
  _add_test(${name} ${timed} "test ${name}" ${ARG_UNPARSED_ARGUMENTS} ${report})
endfunction()
