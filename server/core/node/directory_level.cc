#include "server/core/node/directory_level.h"

#include <algorithm>
#include <utility>

#include "proto/internal/command.pb.h"
#include "raft/conf_change.h"

namespace cairn::server {

std::string EncodeRaise(storage::Level level) {
  internal::CommandBatch context;
  context.add_commands()->mutable_raise_level()->set_level(storage::NumberOf(level));
  return context.SerializeAsString();
}

std::optional<storage::Level> RaiseIn(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kConfChange || entry.data == nullptr) return std::nullopt;
  const absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(*entry.data);
  internal::CommandBatch context;
  if (!change.ok() || !context.ParseFromString(change->context)) return std::nullopt;
  for (const internal::Command& command : context.commands()) {
    if (command.has_raise_level()) return static_cast<storage::Level>(command.raise_level().level());
  }
  return std::nullopt;
}

DirectoryLevel::DirectoryLevel(storage::Level of_state, std::span<const raft::Entry> conf_changes)
    : of_state_(of_state), level_(of_state) {
  OnWrite(std::nullopt, conf_changes);
}

bool DirectoryLevel::OnWrite(std::optional<storage::Level> of_snapshot,
                             std::span<const raft::Entry> entries) {
  if (of_snapshot.has_value()) {
    of_state_ = *of_snapshot;
    raises_.clear();
  }
  if (!entries.empty()) raises_.erase(raises_.lower_bound(entries.front().index), raises_.end());
  for (const raft::Entry& entry : entries) {
    if (const std::optional<storage::Level> raised = RaiseIn(entry)) raises_[entry.index] = *raised;
  }
  // Each raise in a log is higher than the raises before it.
  const storage::Level level = raises_.empty() ? of_state_ : std::max(of_state_, raises_.rbegin()->second);
  return std::exchange(level_, level) != level;
}

}  // namespace cairn::server
