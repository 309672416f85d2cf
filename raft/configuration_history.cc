#include "raft/configuration_history.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace cairn::raft {

ConfigurationHistory::ConfigurationHistory(LogIndex index, Configuration committed) {
  kept_.push_back({index, std::move(committed)});
}

bool ConfigurationHistory::MayBeVoter(NodeId id) const {
  return std::any_of(kept_.begin(), kept_.end(),
                     [id](const Kept& kept) { return kept.configuration.IsVoter(id); });
}

uint64_t ConfigurationHistory::IncarnationOf(NodeId id) const {
  const auto newest = std::find_if(kept_.rbegin(), kept_.rend(),
                                   [id](const Kept& kept) { return kept.configuration.Contains(id); });
  return newest == kept_.rend() ? 0 : newest->configuration.IncarnationOf(id);
}

void ConfigurationHistory::Append(LogIndex index, Configuration configuration) {
  CAIRN_CHECK(index > newest_index()) << "configuration at " << index << " after that at " << newest_index();
  kept_.push_back({index, std::move(configuration)});
  ++version_;
}

void ConfigurationHistory::TruncateFrom(LogIndex index) {
  if (newest_index() < index) return;
  CAIRN_CHECK(kept_.front().index < index)
      << "the committed configuration of index " << kept_.front().index << " is lost from " << index << " on";
  while (newest_index() >= index) kept_.pop_back();
  ++version_;
}

void ConfigurationHistory::CommitTo(LogIndex index) {
  size_t outdated = 0;
  while (outdated + 1 < kept_.size() && kept_[outdated + 1].index <= index) ++outdated;
  kept_.erase(kept_.begin(), kept_.begin() + static_cast<ptrdiff_t>(outdated));
}

void ConfigurationHistory::Reset(LogIndex index, Configuration committed) {
  kept_.clear();
  kept_.push_back({index, std::move(committed)});
  ++version_;
}

}  // namespace cairn::raft
