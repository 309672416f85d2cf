# The functions that declare cairn's libraries, programs and tests.

# cairn_unity_file(VARIABLE NAME file...): sets VARIABLE to one source that includes the files, or to the files
# themselves if unity builds are off. CMake's own unity files have absolute paths, which would give each clone other
# keys in the compiler cache.
function(cairn_unity_file variable name)
  list(LENGTH ARGN count)
  if(NOT CAIRN_UNITY_BUILD OR count LESS 2)
    set(${variable} ${ARGN} PARENT_SCOPE)
    return()
  endif()
  set(includes)
  set(inputs)
  foreach(file ${ARGN})
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    list(APPEND inputs ${file})
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    string(APPEND includes "#include \"${file}\"\n")
  endforeach()
  set(unity_file ${CMAKE_CURRENT_BINARY_DIR}/Unity/${name}.cc)
  file(CONFIGURE OUTPUT ${unity_file} CONTENT "${includes}")
  set_property(SOURCE ${unity_file} PROPERTY OBJECT_DEPENDS ${inputs}) # Some inputs are generated.
  set(${variable} ${unity_file} PARENT_SCOPE)
endfunction()

# cairn_compile(TARGET HEADER [SOURCES file...] [SEPARATE file...]): gives a target its files and a precompiled header.
function(cairn_compile target header)
  cmake_parse_arguments(ARG "" "" "SOURCES;SEPARATE" ${ARGN})
  cairn_unity_file(sources ${target} ${ARG_SOURCES})
  target_sources(${target} PRIVATE ${sources} ${ARG_SEPARATE})
  set_property(TARGET ${target} PROPERTY CAIRN_FILES ${ARG_SOURCES} ${ARG_SEPARATE})
  cairn_use_precompiled(${target} ${header})
endfunction()

# cairn_library(NAME [COLD] SOURCES file... [SEPARATE file...] [LINK target...])
#
# A unity build compiles all SOURCES as one file, so their local names must differ. It compiles each SEPARATE file
# alone. The variable `cairn_precompiled` of the folder selects the precompiled header. COLD marks code that no
# put, get or watch runs through. A release build compiles such code with -O1.
function(cairn_library name)
  cmake_parse_arguments(ARG "COLD" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC cairn_flags ${ARG_LINK})
  if(ARG_COLD)
    target_compile_options(${name} PRIVATE "$<$<CONFIG:Release>:${cairn_cold_flags}>")
  endif()
  set_property(GLOBAL APPEND PROPERTY cairn_libraries ${name})
  cairn_compile(${name} ${cairn_precompiled} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE})
endfunction()

# cairn_program(NAME SOURCES file... [SEPARATE file...] [LINK target...])
function(cairn_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  add_executable(${name})
  target_link_libraries(${name} PRIVATE cairn_flags ${ARG_LINK})
  cairn_compile(${name} ${cairn_precompiled} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE})
endfunction()

# A sanitizer build registers only the tests that have its label, with its prefix in their names.
if(CAIRN_SANITIZE MATCHES thread)
  set(cairn_sanitizer_label threads)
  set(cairn_test_prefix tsan_)
elseif(CAIRN_SANITIZE)
  set(cairn_sanitizer_label sanitized)
  set(cairn_test_prefix asan_)
endif()

set(CAIRN_SANITIZED_TESTS "." CACHE STRING "A sanitizer build has only the tests whose names match this expression")

# The programs of the tests that have the label `unit`, and of the tests of a sanitizer build.
if(PROJECT_IS_TOP_LEVEL)
  add_custom_target(unit_tests)
  add_custom_target(sanitized_tests)
endif()

# cairn_add_test(NAME PROGRAM target [ARGUMENTS argument...] [LABELS label...] [TIMEOUT seconds])
function(cairn_add_test name)
  cmake_parse_arguments(ARG "" "PROGRAM;TIMEOUT" "ARGUMENTS;LABELS" ${ARGN})
  if(CAIRN_SANITIZE)
    if(NOT cairn_sanitizer_label IN_LIST ARG_LABELS OR NOT name MATCHES "${CAIRN_SANITIZED_TESTS}")
      return()
    endif()
    add_dependencies(sanitized_tests ${ARG_PROGRAM})
  endif()
  if("unit" IN_LIST ARG_LABELS)
    add_dependencies(unit_tests ${ARG_PROGRAM})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300) # This limit only ends a test that hangs.
  endif()
  add_test(NAME ${cairn_test_prefix}${name} COMMAND ${ARG_PROGRAM} ${ARG_ARGUMENTS})
  set_tests_properties(${cairn_test_prefix}${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}")
  if(CAIRN_SANITIZE)
    set_tests_properties(${cairn_test_prefix}${name} PROPERTIES FIXTURES_REQUIRED ${cairn_test_prefix}programs
      ENVIRONMENT "${cairn_sanitizer_environment}")
  endif()
endfunction()

# cairn_test_library(NAME SOURCES file... [LINK target...]): helpers that several GoogleTest programs use.
function(cairn_test_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC cairn_flags ${ARG_LINK} PRIVATE GTest::gmock cairn_test_flags)
  cairn_compile(${name} test SOURCES ${ARG_SOURCES})
endfunction()

# cairn_test(NAME SOURCES file... [LINK target...] [LABELS label...] [TIMEOUT seconds])
# Declares one GoogleTest program as one ctest entry. docs/hacking.md lists the labels.
function(cairn_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LINK;LABELS" ${ARGN})
  add_executable(${name})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  target_link_libraries(${name} PRIVATE cairn_flags ${ARG_LINK} cairn_test_paths GTest::gmock GTest::gtest_main
                                        cairn_test_flags)
  cairn_compile(${name} test SOURCES ${ARG_SOURCES})
  cairn_add_test(${name} PROGRAM ${name} LABELS ${ARG_LABELS} TIMEOUT ${ARG_TIMEOUT})
endfunction()
