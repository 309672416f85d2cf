# Keys, transactions and sessions.
cairn_library(cairn_consul_keys WARM
  SOURCES consul_kv.cc consul_sessions.cc consul_store.cc consul_txn.cc doubled_slashes.cc host_writes.cc key_json.cc
          lock_findings.cc store_reads.cc
  LINK cairn_consul_shared)
