// Counts the operations on etcd's keys by etcd's rules, for the metrics that carry etcd's names.
//
// Thread safety: a value type.
#ifndef CAIRN_STORAGE_MVCC_OPERATION_COUNTS_H_
#define CAIRN_STORAGE_MVCC_OPERATION_COUNTS_H_

#include <cstdint>

namespace cairn::storage {

struct OperationCounts {
  uint64_t ranges = 0;  // includes each comparison, and each write that asks for the previous value
  uint64_t puts = 0;
  uint64_t deletes = 0;    // one for each DeleteRange, and one for each key of a lease that ends
  uint64_t txns = 0;       // passes over the store that had more than one operation
  uint64_t put_bytes = 0;  // keys and values

  void Add(const OperationCounts& other) {
    ranges += other.ranges;
    puts += other.puts;
    deletes += other.deletes;
    txns += other.txns;
    put_bytes += other.put_bytes;
  }

  // Adds one pass over the store. A Txn that writes makes two passes: one for its checks, and one for its
  // operations.
  void AddPass(const OperationCounts& pass) {
    Add(pass);
    if (pass.ranges + pass.puts + pass.deletes > 1) ++txns;
  }
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_OPERATION_COUNTS_H_
