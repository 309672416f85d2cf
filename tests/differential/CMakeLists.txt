# Compares every answer of cairn with etcd's on random operations (docs/internals/hacking.md).
set(ETCD ${CMAKE_BINARY_DIR}/reference/etcd)
add_test(NAME differential_reference COMMAND ${PROJECT_SOURCE_DIR}/tests/reference/build.py ${CMAKE_BINARY_DIR}/reference)
set_tests_properties(differential_reference PROPERTIES FIXTURES_SETUP reference LABELS differential COST 400)

set(cairn_precompiled client)
set(cairn_unit differential)
set(cairn_test_unit client)
cairn_library(cairn_test_cluster UNOPTIMISED SOURCES ../harness/cluster.cc
  LINK cairn_proto_grpc absl::statusor absl::strings absl::time)
cairn_library(cairn_differential UNOPTIMISED
  SOURCES call.cc compare.cc coverage.cc expected_differences.cc generator.cc session.cc translate.cc
          streams.cc
  LINK cairn_proto_grpc absl::strings absl::time Threads::Threads)

cairn_program(differential UNOPTIMISED SOURCES differential.cc LINK cairn_differential cairn_test_cluster CLI11::CLI11)
cairn_test(differential_compare_test SOURCES compare_test.cc LINK cairn_differential LABELS unit)

# The two together do 200,000 operations.
set(run differential --etcd=${ETCD} --cairn=${CAIRN_UNDER_TEST} --report)
add_test(NAME differential_sequential
  COMMAND ${run} --mode=sequential --seed=1 --ops=150000 --least-option-uses=1000 --least-error-uses=20)
add_test(NAME differential_concurrent COMMAND ${run} --mode=concurrent --seed=2 --ops=50000)
# etcd beside itself (one member: three may diverge by a fault of 3.4.23, etcd#18667) has no difference, and a spoilt answer is found: what the other two report is the server's.
add_test(NAME differential_etcd_agrees_with_itself
  COMMAND differential --etcd=${ETCD} --cairn=${ETCD} --members=1 --mode=sequential --seed=3 --ops=5000)
add_test(NAME differential_finds_a_planted_difference
  COMMAND differential --etcd=${ETCD} --cairn=${ETCD} --members=1 --mode=sequential --seed=4 --ops=5000 --plant-from=1500)
set_tests_properties(differential_finds_a_planted_difference PROPERTIES
  PASS_REGULAR_EXPRESSION "DIFFERENCE at operation 15[0-9][0-9] .*seed 4.*replay: differential .*--seed=4")
set_tests_properties(differential_sequential differential_concurrent PROPERTIES TIMEOUT 1200 RESOURCE_LOCK load COST 400
  LABELS differential)
set_tests_properties(differential_etcd_agrees_with_itself differential_finds_a_planted_difference PROPERTIES TIMEOUT 300
  LABELS differential)
set_property(TEST differential_sequential differential_concurrent differential_etcd_agrees_with_itself
             APPEND PROPERTY LABELS long)

add_test(NAME differential_short COMMAND ${run} --mode=sequential --seed=5 --ops=20000)
set_tests_properties(differential_short PROPERTIES TIMEOUT 300 LABELS differential)
set_tests_properties(differential_sequential differential_concurrent differential_etcd_agrees_with_itself
  differential_finds_a_planted_difference differential_short PROPERTIES FIXTURES_REQUIRED reference)
