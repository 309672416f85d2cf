#include "server/core/node/log_cutter.h"

#include <algorithm>

namespace cairn::server {

std::optional<raft::LogIndex> NextLogCut(const LogExtent& view, const LogCutOptions& options) {
  if (view.last < view.first || view.flushed < view.first) return std::nullopt;
  const uint64_t entries = view.last - view.first + 1;
  // How large each one is, is not known: as large as all of them on the average.
  const double entry_bytes = static_cast<double>(view.log_bytes) / static_cast<double>(entries);
  uint64_t keep = options.keep_entries;
  if (entry_bytes > 0) {
    keep = std::min(keep, static_cast<uint64_t>(static_cast<double>(options.keep_bytes) / entry_bytes));
  }
  // Kept behind the end of the state, not of the log: entries to come count for nothing.
  if (view.flushed.value() <= keep) return std::nullopt;
  raft::LogIndex cut = view.flushed - keep;
  if (view.held.has_value() && view.log_bytes <= options.max_held_bytes) cut = std::min(cut, *view.held);
  if (cut < view.first) return std::nullopt;
  const uint64_t count = cut - view.first + 1;
  const auto bytes = static_cast<uint64_t>(static_cast<double>(count) * entry_bytes);
  if (count < options.entries && bytes < options.bytes) return std::nullopt;
  return cut;
}

}  // namespace cairn::server
