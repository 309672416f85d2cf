// Snapshots (Raft paper §7). How they are taken, sent and installed is not the core's business.
#include <algorithm>
#include <iterator>
#include <utility>

#include "common/check.h"
#include "raft/conf_change.h"
#include "raft/raft.h"

namespace cairn::raft {
namespace {

// Of entries that are held in memory while the state before them is replaced. Whoever has more behind a
// snapshot needs a newer one.
constexpr size_t kMaxTailBytes = size_t{1} << 30;

}  // namespace

bool Raft::RestoreSnapshot(const SnapshotMeta& meta, bool force) {
  if (!IsPlausible(meta)) {
    ++refused_count_;
    return false;
  }
  if (role_ == Role::kLeader) return false;  // it has every committed entry, and others count on its log
  // Entries behind a position that both share may be acknowledged, and needed for their commit: they must not
  // go. Whoever has them is not behind by what was cut away, and needs no snapshot but to repair its state.
  const bool shared = meta.index < log_.last_index() && log_.TermAt(meta.index) == meta.term;
  std::vector<Entry> tail;
  if (meta.index <= log_.commit() || log_.TermAt(meta.index) == meta.term) {
    if (!force || log_.TermAt(meta.index) != meta.term) return false;
    if (shared) {
      // All of them, however many came while the snapshot was on its way. A log may give the first part
      // alone, when what follows is elsewhere.
      size_t bytes = 0;
      for (LogIndex next = meta.index + 1; next <= log_.last_index(); next = tail.back().index + 1) {
        absl::StatusOr<std::vector<Entry>> entries = log_.Entries(next, log_.last_index() + 1, SIZE_MAX);
        if (!entries.ok()) return false;
        for (const Entry& entry : *entries) bytes += entry.size_bytes();
        if (bytes > kMaxTailBytes) return false;
        tail.insert(tail.end(), std::make_move_iterator(entries->begin()),
                    std::make_move_iterator(entries->end()));
      }
    }
  } else {
    // What was known of the leader's log was about entries that are gone.
    matched_ = LogIndex(0);
    acknowledged_ = LogIndex(0);
  }
  if (meta.term > term_ || role_ != Role::kFollower) {
    BecomeFollower(std::max(term_, meta.term), NodeId(0));
  }
  log_.Restore(meta, std::move(tail));
  base_durable_ = false;
  snapshot_ = meta;
  AdoptConfiguration();
  return true;
}

void Raft::SnapshotSent(NodeId id, LogIndex index) {
  Peer* peer = FindPeer(id);
  if (peer == nullptr) return;
  if (index > log_.commit()) {  // a state holds nothing that is not committed
    ++refused_count_;
    peer->progress.SnapshotFailed();
    return;
  }
  peer->progress.SnapshotSent(index);
  appends_due_ = true;
}

void Raft::SnapshotFailed(NodeId id) {
  if (Peer* peer = FindPeer(id)) peer->progress.SnapshotFailed();
}

// What the peer needs next was cut away.
void Raft::WantSnapshot(Peer& peer) {
  if (peer.parting()) return;
  peer.progress.BecomeSnapshot();
  snapshots_wanted_.push_back(peer.id);
}

}  // namespace cairn::raft
