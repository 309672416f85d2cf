# The log, the state engine and blobs in memory, for the simulator, unit tests and micro benchmarks.
cairn_library(cairn_memory_engines
  SOURCES memory_blob_store.cc memory_log_store.cc memory_state_engine.cc memory_state_keeper.cc
  LINK cairn_storage)
