// Lets a second thread read the rows of a long scan, while the caller works on the earlier ones.

#ifndef CAIRN_STORAGE_DISK_READ_AHEAD_H_
#define CAIRN_STORAGE_DISK_READ_AHEAD_H_

#include <cstddef>
#include <memory>

#include "storage/ports/state_engine.h"

namespace cairn::storage {

// The result gives the same rows and the same final status as `rows`. It holds two chunks, each of
// `chunk_bytes` plus at most one row. A scan that fits into one chunk starts no thread.
std::unique_ptr<StateIterator> ReadAhead(std::unique_ptr<StateIterator> rows, size_t chunk_bytes = 512 << 10);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_READ_AHEAD_H_
