# The log, the state and snapshots on RocksDB, and the data directory.
# A test replaces rocksdb_log_sync.cc at link time, so that file needs an object of its own.
cairn_library(cairn_storage
  SOURCES batch_shape.cc data_dir.cc directory_remover.cc file_blob_store.cc file_snapshot.cc file_util.cc
          gradual_delete.cc log_meta.cc log_record.cc log_tail.cc lost_files.cc member_storage.cc observed_time.cc
          read_ahead.cc rocksdb_log_opening.cc rocksdb_log_reads.cc rocksdb_log_store.cc rocksdb_state_engine.cc
          rocksdb_state_keeper.cc rocksdb_util.cc snapshot_meta.cc steady_rate_limiter.cc table_check.cc table_choice.cc
          torn_wal.cc wal_check.cc wal_env.cc wal_needs.cc wal_reserve.cc
  SEPARATE rocksdb_log_sync.cc
  LINK cairn_mvcc cairn_workers RocksDB::rocksdb-shared)
