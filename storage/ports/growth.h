// What a command may add below a quota. A member asks before it proposes the command, and apply never does.
#ifndef CAIRN_STORAGE_PORTS_GROWTH_H_
#define CAIRN_STORAGE_PORTS_GROWTH_H_

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// What a live key takes of a quota.
inline uint64_t QuotaBytesOf(size_t key_bytes, size_t value_bytes) {
  return kPutOverhead + key_bytes + value_bytes;
}

struct Growth {
  static Growth Put(std::string_view key, size_t value_bytes) {
    return {Space::kEtcd, key, QuotaBytesOf(key.size(), value_bytes), /*replaces=*/true};
  }

  Space space;
  std::string_view key;  // selects the quotas
  uint64_t bytes;
  bool replaces = false;  // The command frees what `key` takes now.
};

using GrowthVisitor = absl::FunctionRef<void(const Growth&)>;

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_GROWTH_H_
