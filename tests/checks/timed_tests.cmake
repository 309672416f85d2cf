# ctest reads this file before the tests of ./test. It makes each test record its times for longest_steps.py.
function(add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "" "")
  _add_test(${name} /usr/bin/time --quiet --append --output "$ENV{CAIRN_STEP_TIMES}" --format "%e %U %S test ${name}"
            ${ARG_UNPARSED_ARGUMENTS})
endfunction()
