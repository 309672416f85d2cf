#include "storage/recovery/needed_keys.h"

#include <memory>
#include <utility>

#include "proto/internal/config.pb.h"
#include "storage/mvcc/store.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/content.h"

namespace cairn::storage {

NeededKeys NeededKeys::Of(Store& store) {
  NeededKeys needed;
  const std::unique_ptr<ReadRun> scan =
      store.StartScan({{.space = Space::kSystem, .prefix = ConfigHeadKey("")},
                       {.space = Space::kSystem, .prefix = std::string(kConfigDraftItems)}},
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
  const bool is_draft_item = key.starts_with(kConfigDraftItems);
  if (!is_draft_item && !key.starts_with(ConfigHeadKey(""))) return;
  std::vector<uint64_t> used;
  const int size = static_cast<int>(value.size());
  if (internal::ConfigDraftItem edit;
      is_draft_item && edit.ParseFromArray(value.data(), size) && edit.item().secret())
    used.push_back(SecretKeyIdOf(edit.item()));
  if (internal::ConfigHead head; !is_draft_item && head.ParseFromArray(value.data(), size)) {
    for (const internal::ConfigHead::SecretKey& each : head.secret_keys()) used.push_back(each.id());
  }
  by_record_.erase(std::string(key));
  if (!used.empty()) by_record_.emplace(key, std::move(used));
}

std::set<uint64_t> NeededKeys::ids() const {
  std::set<uint64_t> ids;
  for (const auto& [record, used] : by_record_) ids.insert(used.begin(), used.end());
  return ids;
}

}  // namespace cairn::storage
