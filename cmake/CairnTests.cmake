# The functions that declare tests of C++ programs.

# A sanitizer build registers only the tests that have its label, with its prefix in their names.
if(CAIRN_SANITIZE MATCHES thread)
  set(cairn_sanitizer_label threads)
  set(cairn_test_prefix tsan_)
elseif(CAIRN_SANITIZE)
  set(cairn_sanitizer_label sanitized)
  set(cairn_test_prefix asan_)
endif()

set(CAIRN_SANITIZED_TESTS "." CACHE STRING "A sanitizer build has only the tests whose names match this expression")

# A test that may download or build something has no TIMEOUT. Its command starts with `${time_limit} SECONDS` instead.
set(time_limit ${PROJECT_SOURCE_DIR}/tests/harness/time_limit.py)

# The programs of the tests that have the label `first` or `unit`, and of the tests of a sanitizer build.
add_custom_target(first_tests)
add_dependencies(first_tests cairnd cairn)
add_custom_target(unit_tests)
add_custom_target(sanitized_tests)

# All tests of these units have the label `first`. They cover Raft and the store.
set(cairn_first_units base store)

# cairn_has_test(VARIABLE NAME label...): sets VARIABLE to whether this build has such a test.
function(cairn_has_test variable name)
  set(${variable} TRUE PARENT_SCOPE)
  if(CAIRN_SANITIZE AND NOT (cairn_sanitizer_label IN_LIST ARGN AND name MATCHES "${CAIRN_SANITIZED_TESTS}"))
    set(${variable} FALSE PARENT_SCOPE)
  endif()
endfunction()

# cairn_add_test(NAME PROGRAM target [ARGUMENTS argument...] [LABELS label...] [TIMEOUT seconds])
function(cairn_add_test name)
  cmake_parse_arguments(ARG "" "PROGRAM;TIMEOUT" "ARGUMENTS;LABELS" ${ARGN})
  cairn_has_test(wanted ${name} ${ARG_LABELS})
  if(NOT wanted)
    return()
  endif()
  if(CAIRN_SANITIZE)
    list(REMOVE_ITEM ARG_LABELS first) # ./test --rest runs the sanitizers, and would leave out a test with this label.
  elseif("first" IN_LIST ARG_LABELS)
    add_dependencies(first_tests ${ARG_PROGRAM})
  endif()
  if("unit" IN_LIST ARG_LABELS)
    add_dependencies(unit_tests ${ARG_PROGRAM})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 900) # This limit only ends a test that hangs, also on a busy machine.
  endif()
  get_target_property(command ${ARG_PROGRAM} CAIRN_SCRIPT)
  if(NOT command)
    set(command ${ARG_PROGRAM})
  endif()
  add_test(NAME ${cairn_test_prefix}${name} COMMAND ${command} ${ARG_ARGUMENTS})
  set_tests_properties(${cairn_test_prefix}${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}")
  if(CAIRN_SANITIZE)
    add_dependencies(sanitized_tests ${ARG_PROGRAM})
    set_tests_properties(${cairn_test_prefix}${name} PROPERTIES FIXTURES_REQUIRED ${cairn_test_prefix}programs
      ENVIRONMENT "${cairn_sanitizer_environment}")
  endif()
endfunction()

# cairn_test_library(NAME SOURCES file... [LINK target...]): helpers that several GoogleTest programs use.
function(cairn_test_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC cairn_flags ${ARG_LINK} PRIVATE GTest::gmock cairn_test_flags)
  cairn_compile(${name} SOURCES ${ARG_SOURCES})
  cairn_use_precompiled(${name} test)
endfunction()

# cairn_test_program(NAME): a GoogleTest program without files.
function(cairn_test_program name)
  add_executable(${name})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  target_link_libraries(${name} PRIVATE cairn_flags cairn_test_main cairn_test_paths GTest::gmock cairn_test_flags)
  cairn_use_precompiled(${name} test)
endfunction()

# cairn_test(NAME SOURCES file... [LINK target...] [LABELS label...] [TIMEOUT seconds])
#
# Declares the program tests/NAME, and a ctest entry that runs it. tests/README.md lists the labels. In a unity build,
# the tests of one `cairn_test_unit` share the program UNIT_tests, and tests/NAME is a script that runs only its own cases.
function(cairn_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LINK;LABELS" ${ARGN})
  if(cairn_test_unit IN_LIST cairn_first_units)
    list(APPEND ARG_LABELS first)
  endif()
  if(CAIRN_UNITY_BUILD AND cairn_test_unit)
    cairn_has_test(wanted ${name} ${ARG_LABELS})
    if(NOT wanted)
      return()
    endif()
    set(program ${cairn_test_unit}_tests)
    cairn_absolute(files ${ARG_SOURCES})
    set_property(GLOBAL APPEND PROPERTY cairn_test_units ${program})
    set_property(GLOBAL APPEND PROPERTY ${program}_files ${files})
    set_property(GLOBAL APPEND PROPERTY ${program}_libraries ${ARG_LINK})

    list(JOIN files " " files)
    string(REPLACE "${PROJECT_SOURCE_DIR}/" "" files "${files}")
    set(script ${PROJECT_BINARY_DIR}/tests/${name})
    file(GENERATE OUTPUT ${script}
         CONTENT "#!/bin/sh\nCAIRN_TEST_FILES='${files}' exec \"$(dirname \"$0\")/${program}\" \"$@\"\n"
         FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
    add_custom_target(${name})
    add_dependencies(${name} ${program})
    set_target_properties(${name} PROPERTIES CAIRN_SCRIPT ${script})
  else()
    cairn_test_program(${name})
    cairn_compile(${name} SOURCES ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE ${ARG_LINK})
  endif()
  cairn_add_test(${name} PROGRAM ${name} LABELS ${ARG_LABELS} TIMEOUT ${ARG_TIMEOUT})
endfunction()

# cairn_isolated_copy(VARIABLE FILE): makes a copy of a test whose anonymous namespace has a name of its own. Tests of
# one unit can then use equal names for their helpers.
function(cairn_isolated_copy variable file)
  cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE name)
  string(MAKE_C_IDENTIFIER ${name} namespace)
  set(copy ${PROJECT_BINARY_DIR}/isolated/${name})
  add_custom_command(OUTPUT ${copy}
    COMMAND sed -e "1i #line 1 \"${name}\"" -e "s/^namespace {$/namespace ${namespace} {/" ${file} > ${copy}
    DEPENDS ${file}
    COMMENT "Copying ${name}"
    VERBATIM)
  set(${variable} ${copy} PARENT_SCOPE)
endfunction()

# Declares the programs of the units. Call this after the last test.
function(cairn_finish_test_units)
  get_property(programs GLOBAL PROPERTY cairn_test_units)
  list(REMOVE_DUPLICATES programs)
  foreach(program ${programs})
    get_property(files GLOBAL PROPERTY ${program}_files)
    get_property(libraries GLOBAL PROPERTY ${program}_libraries)
    set(sources)
    foreach(file ${files})
      if(file MATCHES "_test\\.cc$")
        cairn_isolated_copy(file ${file})
      endif()
      list(APPEND sources ${file})
    endforeach()
    cairn_test_program(${program})
    cairn_compile(${program} SOURCES ${sources})
    target_link_libraries(${program} PRIVATE ${libraries})
  endforeach()
endfunction()
