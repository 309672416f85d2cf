#include "server/services/config/watch_steps.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"
#include "storage/mvcc/wire.h"
#include "storage/tables/config/content.h"

namespace cairn::server {

using cairn::v1::WatchConfigResponse;
using storage::Revision;

namespace {

constexpr size_t kStepsKept = 64;
constexpr size_t kStepsBytes = 64 << 20;

// Collects items and removals as responses of limited size.
class StepWriter {
 public:
  void Add(const ConfigView::Item& item) {
    MakeRoom(item.item->value().size());
    AppendItem(item, &parts_.back());
  }
  void Remove(const std::string& key) {
    MakeRoom(key.size());
    storage::AppendBytesField(&parts_.back(), WatchConfigResponse::kRemovedFieldNumber, key);
  }
  void AddAll(const ConfigView& view) {
    if (view.encoded().size() <= config_limits::kResponseBytes) {
      parts_.back() = view.encoded();
      return;
    }
    for (const ConfigView::Item& item : view.items()) Add(item);
  }
  std::vector<std::string>& parts() { return parts_; }

 private:
  void MakeRoom(size_t bytes) {
    if (!parts_.back().empty() && parts_.back().size() + bytes > config_limits::kResponseBytes) {
      parts_.emplace_back();
    }
  }
  std::vector<std::string> parts_ = {""};
};

void AddDifference(const ConfigView& from, const ConfigView& to, StepWriter* writer) {
  auto before = from.items().begin();
  const auto before_end = from.items().end();
  for (const ConfigView::Item& item : to.items()) {
    for (; before != before_end && before->item->key() < item.item->key(); ++before) {
      writer->Remove(before->item->key());
    }
    if (before != before_end && before->item->key() == item.item->key()) {
      const bool same = before->item == item.item || storage::SameItem(*before->item, *item.item);
      ++before;
      if (same) continue;
    }
    writer->Add(item);
  }
  for (; before != before_end; ++before) writer->Remove(before->item->key());
}

}  // namespace

ConfigWatchStepPtr ConfigWatchSteps::Between(const ConfigViewPtr& from, const ConfigViewPtr& to,
                                             Revision changed, Revision at_least, bool reset) {
  const std::string key = absl::StrCat(from == nullptr ? "" : from->version(), ">", to->version(),
                                       reset ? "!" : "", "@", header_(catalog_.revision()).age_ms());
  if (const auto known = steps_.find(key);
      known != steps_.end() && known->second->revision >= std::max(changed, at_least)) {
    return known->second;
  }
  const auto step = std::make_shared<const ConfigWatchStep>(Make(from.get(), *to, changed, reset));
  size_t bytes = 0;
  for (const auto& part : step->parts) bytes += part->size();
  if (steps_.size() >= kStepsKept || bytes_ + bytes > kStepsBytes) {
    steps_.clear();
    bytes_ = 0;
  }
  if (bytes <= kStepsBytes) {
    bytes_ += bytes;
    steps_[key] = step;
  }
  return step;
}

ConfigWatchStep ConfigWatchSteps::Make(const ConfigView* from, const ConfigView& to, Revision changed,
                                       bool reset) {
  StepWriter writer;
  if (from == nullptr) {
    writer.AddAll(to);
  } else {
    AddDifference(*from, to, &writer);
  }
  ConfigWatchStep step;
  step.revision = catalog_.revision();
  for (const std::string& items : writer.parts()) {
    const bool last = &items == &writer.parts().back();
    WatchConfigResponse around;
    // Who goes on from an early part has not seen all: that revision is none.
    *around.mutable_header() = header_(last ? step.revision : Revision(0));
    around.set_full_state(from == nullptr);
    around.set_reset(reset);
    if (last) {
      around.set_complete(true);
      around.set_version(to.version());
      around.set_release(to.release());
      around.set_changed_revision(changed.value());
    }
    std::string bytes = around.SerializeAsString();
    bytes.append(items);
    step.parts.push_back(std::make_shared<const std::string>(std::move(bytes)));
    ++responses_made_;
  }
  return step;
}

std::shared_ptr<const std::string> ConfigWatchSteps::Progress() {
  const cairn::v1::ConfigHeader header = header_(catalog_.revision());
  if (progress_ == nullptr || progress_revision_ != catalog_.revision() ||
      progress_age_ms_ != header.age_ms()) {
    WatchConfigResponse progress;
    progress_revision_ = catalog_.revision();
    progress_age_ms_ = header.age_ms();
    *progress.mutable_header() = header;
    progress.set_complete(true);
    progress_ = std::make_shared<const std::string>(progress.SerializeAsString());
    ++responses_made_;
  }
  return progress_;
}

}  // namespace cairn::server
