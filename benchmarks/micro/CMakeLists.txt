cairn_program(auth_bench SOURCES auth_bench.cc LINK cairn_auth cairn_watch benchmark::benchmark benchmark::benchmark_main)
cairn_program(balance_bench SOURCES balance_bench.cc LINK cairn_balance benchmark::benchmark)
cairn_program(log_bench SOURCES log_bench.cc LINK cairn_storage benchmark::benchmark benchmark::benchmark_main)
cairn_program(mvcc_bench SOURCES mvcc_bench.cc LINK cairn_storage benchmark::benchmark benchmark::benchmark_main)
cairn_program(proposals_bench SOURCES proposals_bench.cc LINK cairn_node benchmark::benchmark benchmark::benchmark_main)
cairn_program(raft_bench SOURCES raft_bench.cc LINK cairn_raft benchmark::benchmark benchmark::benchmark_main)
cairn_program(rpc_bench SOURCES rpc_bench.cc LINK cairn_rpc cairn_load_client benchmark::benchmark
                                                  benchmark::benchmark_main)
cairn_program(watch_bench SOURCES watch_bench.cc LINK cairn_watch benchmark::benchmark benchmark::benchmark_main)
