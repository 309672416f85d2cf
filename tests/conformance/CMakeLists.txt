# needs_packages(TEST...): marks tests that install Go modules or npm packages. They run one at a time, and only
# in ./test --all.
function(needs_packages)
  set_tests_properties(${ARGN} PROPERTIES RESOURCE_LOCK packages)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS packages)
endfunction()

add_subdirectory(rpc)
add_subdirectory(clients)
add_subdirectory(programs)
add_subdirectory(examples)
add_subdirectory(xds)
add_subdirectory(zookeeper_reference)
add_subdirectory(zookeeper)
add_subdirectory(spring_reference)
