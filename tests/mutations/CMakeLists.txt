# The simulator and the server, on production code with planted bugs (README.md).
set(catalogue ${CMAKE_CURRENT_SOURCE_DIR}/mutations.toml)
set(script ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${catalogue} ${script})
execute_process(COMMAND /usr/bin/python3 ${script} ${catalogue} --root ${CMAKE_SOURCE_DIR} --files
                OUTPUT_VARIABLE files OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
list(TRANSFORM files PREPEND ${generated}/ OUTPUT_VARIABLE copies)
list(TRANSFORM files PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
add_custom_command(
  OUTPUT ${copies} ${generated}/mutation_list.cc
  COMMAND /usr/bin/python3 ${script} ${catalogue} --root ${CMAKE_SOURCE_DIR} --out ${generated}
  DEPENDS ${catalogue} ${script} ${originals}
  COMMENT "Planting bugs")

# The linker can replace only whole objects. So every library or unit with a planted bug is compiled again, with the
# copies in place of their originals.
set(sources)
get_property(targets GLOBAL PROPERTY cairn_compiled)
list(REMOVE_DUPLICATES targets)
foreach(target ${targets})
  get_target_property(own ${target} CAIRN_FILES)
  set(mutated)
  foreach(source ${own})
    if(source IN_LIST originals)
      string(REPLACE ${CMAKE_SOURCE_DIR} ${generated} source ${source})
    endif()
    list(APPEND mutated ${source})
  endforeach()
  if(own AND NOT mutated STREQUAL own)
    cairn_unity_file(mutated ${target}_mutated ${mutated})
    list(APPEND sources ${mutated})
  endif()
endforeach()

add_library(cairn_mutated OBJECT ${sources} ${generated}/mutation_list.cc)
target_link_libraries(cairn_mutated PRIVATE cairn_flags cairn_simulation CLI11::CLI11)
if(CAIRN_LOCAL_BUILD)
  cairn_optimise(cairn_mutated HOT) # It has Raft and the store, and COLD would not optimise them at all.
else()
  cairn_optimise(cairn_mutated COLD)
endif()

cairn_program(simulate_mutated COLD
  SEPARATE simulate_mutated_main.cc ${CMAKE_SOURCE_DIR}/tests/simulation/memory.cc
  LINK cairn_mutated cairn_simulation CLI11::CLI11)
cairn_program(cairnd_mutated COLD
  SEPARATE bug_from_environment.cc ${CMAKE_SOURCE_DIR}/server/protocols.cc
  LINK cairn_mutated cairn_malloc cairn_member)

# The files with the tests that mutations.toml names as `script`.
set(scripts raft/scenario_test.cc server/core/node/leases_test.cc server/core/node/membership_scenes_test.cc
            server/services/config/rollout_clock_test.cc server/services/listing/expiry_verdict_test.cc
            storage/mvcc/cluster_changes_test.cc storage/mvcc/store_test.cc storage/tables/zookeeper/node_writes_test.cc)
list(TRANSFORM scripts PREPEND ${CMAKE_SOURCE_DIR}/tests/unit/)
cairn_test_program(scripts_mutated)
target_sources(scripts_mutated PRIVATE bug_from_environment.cc ${scripts})
target_link_libraries(scripts_mutated PRIVATE cairn_mutated cairn_simulation mvcc_store_disk raft_test_cluster)

# The programs take minutes to compile, so only the tests that run them build them. cpack runs ninja in this folder too.
set_target_properties(cairn_mutated simulate_mutated cairnd_mutated scripts_mutated PROPERTIES EXCLUDE_FROM_ALL ON)
add_test(NAME mutations_build
         COMMAND ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} --target simulate_mutated cairnd_mutated scripts_mutated)
add_test(NAME mutations_are_found
         COMMAND /usr/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_planted_bugs.py)
set_tests_properties(mutations_build PROPERTIES FIXTURES_SETUP mutations RESOURCE_LOCK cpack)
set_tests_properties(mutations_are_found PROPERTIES FIXTURES_REQUIRED mutations TIMEOUT 3600
                     ENVIRONMENT CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR})
set_tests_properties(mutations_build mutations_are_found PROPERTIES LABELS "simulation;long")

add_test(NAME mutations_fit COMMAND /usr/bin/python3 ${script} ${catalogue} --root ${CMAKE_SOURCE_DIR} --out fitted)
set_tests_properties(mutations_fit PROPERTIES LABELS simulation)
