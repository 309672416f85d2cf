// Follows the write batch in a record of a write-ahead log (WAL), without using the record's headers.
//
// A damaged header can make a whole record look longer than the file, like a record that a crash has cut. The
// batch states its own length a second time, through the number and the sizes of its writes.
#ifndef CAIRN_STORAGE_DISK_BATCH_SHAPE_H_
#define CAIRN_STORAGE_DISK_BATCH_SHAPE_H_

#include <cstdint>
#include <string_view>

namespace cairn::storage {

// RocksDB's format of a WAL: blocks of fragments, and no fragment in two blocks. A fragment's header has the
// masked checksum of type and payload (4), the payload's length (2) and the type (1).
inline constexpr uint64_t kWalBlockBytes = 32 << 10;
inline constexpr uint64_t kWalHeaderBytes = 7;

struct BatchShape {
  enum class Kind : uint8_t {
    kWhole,       // All writes are there. Their keys and values may still be wrong.
    kUnfinished,  // The batch runs into the file's end, or into a sector that may be unwritten.
    kMalformed,   // The log store writes no such batch, and a crash leaves none.
  };
  Kind kind = Kind::kUnfinished;
  uint64_t end = 0;  // of a whole batch, in the file
};

// `record` is the offset of the record's first header.
BatchShape ReadBatchShape(std::string_view wal, uint64_t record);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_BATCH_SHAPE_H_
