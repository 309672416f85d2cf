# Targets for libFuzzer. The test runs their seeds in every build, and `run` builds the fuzzer with clang.
file(GLOB targets CONFIGURE_DEPENDS *target.cc *targets.cc)
# The libraries of these parsers would bring most of the server along.
list(APPEND targets ${PROJECT_SOURCE_DIR}/server/api/consul/catalog/consul_filter.cc
                    ${PROJECT_SOURCE_DIR}/server/services/access/jwt.cc)
set(parsers cairn_config_files cairn_etcd_files cairn_gossip cairn_http cairn_mdns cairn_memory_engines
            cairn_transport cairn_zookeeper_rules re2::re2 PkgConfig::CJOSE)

if(CAIRN_FUZZ)
  list(APPEND targets ${PROJECT_SOURCE_DIR}/server/services/config/documents.cc) # For the same reason
  cairn_program(fuzzer SOURCES fuzzer_main.cc ${targets} LINK ${parsers} cairn_test_paths GTest::gtest)
  target_link_options(fuzzer PRIVATE -fsanitize=fuzzer)
elseif(NOT CAIRN_SANITIZE)
  cairn_test(fuzz_seeds_test SOURCES seeds_test.cc ${targets} LINK ${parsers} cairn_config_validation LABELS fuzz)
  # This object is not linked. It shows that the file compiles, and tells clang-tidy its flags.
  add_library(fuzzer_main OBJECT fuzzer_main.cc)
  target_link_libraries(fuzzer_main PRIVATE cairn_flags GTest::gmock cairn_test_flags)
  cairn_use_precompiled(fuzzer_main test)
endif()
