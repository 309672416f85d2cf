#include "server/core/node/address_doubt.h"

#include <algorithm>
#include <utility>

#include "server/core/node/member_changes.h"

namespace cairn::server {
namespace {

constexpr size_t kScannedBytesPerTick = 4 << 20;

}  // namespace

bool AddressDoubt::Tick() {
  const bool doubt = !peers_.IsSelfOrUp(raft_.leader()) || !TermIsApplied();
  if (std::exchange(doubt_, doubt) != doubt) context_.net.DoubtAddresses(doubt);
  if (!raft_.leader()) return ScanLog();
  scanned_ = raft::LogIndex();  // The leader may replace entries.
  return !doubt && !std::exchange(proposed_, {}).empty();
}

bool AddressDoubt::ScanLog() {
  // Committed entries reach the table without a leader.
  const raft::LogIndex from = std::max(scanned_, raft_.commit()) + 1;
  if (from > log_.LastIndex()) return false;
  const absl::StatusOr<std::vector<raft::Entry>> entries =
      log_.Entries(from, log_.LastIndex() + 1, kScannedBytesPerTick);
  if (!entries.ok()) return false;  // The next tick tries again.
  bool found = false;
  for (const raft::Entry& entry : *entries) {
    scanned_ = entry.index;
    if (entry.type != raft::EntryType::kCommand || entry.data == nullptr) continue;
    internal::CommandBatch batch;
    if (!HoldsMemberChange(*entry.data) || !batch.ParseFromString(*entry.data)) continue;
    for (const internal::Command& command : batch.commands()) {
      const internal::MemberChange& change = command.member_change();
      if (change.kind() != internal::MemberChange::UPDATE) continue;
      std::vector<std::string>& urls = proposed_[raft::NodeId(change.member_id())];
      for (const std::string& url : change.peer_urls()) {
        if (std::ranges::find(urls, url) == urls.end()) urls.push_back(url);
      }
      found = true;
    }
  }
  return found;
}

std::vector<std::string> AddressDoubt::ProposedFor(raft::NodeId member) const {
  const auto found = proposed_.find(member);
  return found == proposed_.end() ? std::vector<std::string>() : found->second;
}

}  // namespace cairn::server
