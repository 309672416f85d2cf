# The replicated store with revisions.
cairn_library(cairn_mvcc
  SOURCES apply.cc auth_changes.cc checkpoint.cc checkpointer.cc cluster_changes.cc cluster_meta.cc compactor.cc
          counted_tree.cc event_tail.cc tail_writer.cc
          event_scan.cc family_check.cc flusher.cc hash_kv.cc key_index.cc key_record.cc key_table.cc lease_table.cc
          member_table.cc prefix_sums.cc quota_sums.cc
          range_chunk.cc read_parts.cc reads.cc request_check.cc space_scan.cc state_record.cc
          state_rewrite.cc store_impl.cc table_reads.cc tables.cc txn.cc value_fetcher.cc wire.cc write_work.cc
  LINK cairn_auth)
