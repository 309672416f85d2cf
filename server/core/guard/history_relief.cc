#include "server/core/guard/history_relief.h"

#include <algorithm>
#include <utility>

namespace cairn::server {
namespace {

// Round 0 keeps half of the revisions, round 1 an eighth, and this round none.
constexpr int kLastRound = 2;
// The pause after a failed proposal, and after a compaction under the alarm.
constexpr absl::Duration kReliefPause = absl::Seconds(2);

int FirstRoundFor(const Room& room) {
  if (room.is_full || room.history >= 9 * room.free) return kLastRound;
  return room.history >= 4 * room.free ? 1 : 0;
}

}  // namespace

bool HistoryRelief::Helps(const Room& room) {
  if (room.is_full) return room.history >= std::max<uint64_t>(room.missing, 1);
  return room.is_short && 4 * room.history >= room.free;
}

void HistoryRelief::Look(std::initializer_list<Room> rooms) {
  storage::Store& store = kernel_.store();
  if (is_proposing_ || store.physically_compacted_revision() < store.compact_revision()) return;
  const Room* const room = std::ranges::find_if(rooms, Helps);
  if (room == rooms.end()) rounds_ = 0;
  if (room == rooms.end() || kernel_.loop().Now() < pause_until_) return;
  // A member that is behind judges an old state, and may hold a second one on its disk.
  if (!kernel_.GetStatus().in_step || kernel_.IsCatchingUp() || kernel_.GetIntegrity().snapshot_from) return;
  // Revisions differ in size, so half of them may have freed almost nothing.
  const int round = std::max(rounds_, FirstRoundFor(*room));
  const int64_t history = store.revision().value() - store.compact_revision().value();
  const int64_t kept = round >= kLastRound ? 0 : history / (round == 0 ? 2 : 8);
  if (kept < history) Compact(storage::Revision(store.revision().value() - kept), *room);
}

void HistoryRelief::Compact(storage::Revision at, const Room& room) {
  is_proposing_ = true;
  internal::Command command;
  command.mutable_compact()->set_revision(at.value());
  auto on_result = [this, at, room, from = kernel_.store().compact_revision()](storage::Result&& result) {
    is_proposing_ = false;
    // Another member may have been faster.
    const bool is_compacted = result.error == ClientError::kOk || result.error == ClientError::kCompacted;
    if (is_compacted) rounds_ = std::min(rounds_ + 1, kLastRound);
    if (!is_compacted || room.is_full) pause_until_ = kernel_.loop().Now() + kReliefPause;
    if (result.error != ClientError::kOk || !lines_.Allow(kernel_.loop().Now(), "relief")) return;
    log_.Info("compacted early to make room: a larger quota, disk or memory would keep more history",
              {{"revision", at.value()},
               {"revisions_given_up", at.value() - from.value()},
               {"short_of", room.name},
               {"history_bytes", room.history},
               {"not_logged", lines_.TakeSuppressed()}});
  };
  kernel_.Propose(kernel_.own(), std::move(command), lifetime_.Guard(std::move(on_result)));
}

}  // namespace cairn::server
