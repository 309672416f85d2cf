#include "storage/recovery/needed_keys.h"

#include <memory>

#include "proto/internal/config.pb.h"
#include "storage/mvcc/store.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::storage {

NeededKeys NeededKeys::Of(Store& store) {
  NeededKeys needed;
  const std::unique_ptr<ReadRun> scan =
      store.StartScan({{.space = Space::kSystem, .prefix = ConfigHeadKey("")}},
                      [&needed](Space /*space*/, std::string_view key, const TableValue& value) {
                        if (value.bytes != nullptr) needed.Add(key, *value.bytes);
                        return true;
                      });
  // A store that was opened for a restore reads the disk within the call.
  while (scan->Resume(absl::Seconds(1), [] {}) != ReadRun::Step::kDone) {
  }
  return needed;
}

void NeededKeys::Add(std::string_view key, std::string_view value) {
  ConfigKey parsed;
  if (!ParseConfigKey(key, &parsed) || parsed.kind != ConfigKind::kHead) return;
  by_head_.erase(std::string(key));
  internal::ConfigHead head;
  if (!head.ParseFromArray(value.data(), static_cast<int>(value.size()))) return;
  for (const internal::ConfigHead::SecretKey& used : head.secret_keys())
    by_head_[std::string(key)].push_back(used.id());
}

std::set<uint64_t> NeededKeys::ids() const {
  std::set<uint64_t> ids;
  for (const auto& [head, used] : by_head_) ids.insert(used.begin(), used.end());
  return ids;
}

}  // namespace cairn::storage
