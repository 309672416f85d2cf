// Compares the hash chains of the members' states (storage::Store::state_hash) at equal log index, and judges
// who is right. A chain that is equal at one index was equal at all before it; one that differs will differ
// for ever.
//
//   mine      64:a  128:b  192:c
//   member 2  64:a  128:b  192:c      192: two of three voters have c: agreed
//   member 3  64:a  128:x  192:y      it differs from 128 on: the minority, to be rebuilt
//
// A state that was copied from another member proves nothing about what came before the copy: it has no vote
// of its own until a majority without it was seen to agree behind the position of the copy, or all voters are
// heard and nobody differs. Else a wrong leader would win its majority by giving its state to those who lag.
// That this is known soon the position itself is compared, too: members remember their newest hashes, and say
// them again to a copy that is still in doubt. A copy that equals what this member had computed itself by
// then is in no doubt.
//
//   leader    64:a  100:w            gave its state as of 100 to member 3
//   member 2  64:a  100:b  128:c     one against one: neither is known to be right
//   member 3        100:w  128:x     (a copy)
//
// If the only member that could contradict a copy is down, the others continue. If that member returns and
// differs, the vote is tied, and writes stop until an operator removes the wrong member. The doubt about a
// copy survives restarts (copied_at in the log store).
//
// Thread safety: none; a value type with rules. Deterministic.
// Invariants:    bounded: kKept indexes of each voter, kRecalled of this member.
#ifndef CAIRN_SERVER_CORE_NODE_STATE_HASHES_H_
#define CAIRN_SERVER_CORE_NODE_STATE_HASHES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/loop/ports.h"

namespace cairn::server {

class StateHashes {
 public:
  // Indexes remembered of each member. Members further apart than that cannot be compared.
  static constexpr size_t kKept = 256;
  // Sent in one message at most: the newest.
  static constexpr size_t kSent = 16;
  // Newest entries of which this member can still say the hash when another one asks by reporting its own.
  static constexpr size_t kRecalled = 4096;

  // The worse, the later.
  enum class Verdict : uint8_t {
    kSound,       // nobody differs, or those who do are in the minority
    kDisputed,    // voters differ, and those that have been heard do not decide it
    kNoMajority,  // the voters differ so that no majority can agree any more
    kMinority,    // a majority of the voters agree with each other and not with this member
  };

  using Hashes = std::span<const std::pair<raft::LogIndex, uint64_t>>;

  // `copied_at`: the position of the copy that this member's state began as, 0 = none that is in doubt.
  StateHashes(raft::NodeId self, raft::LogIndex copied_at) : self_(self), copied_at_(copied_at) {}

  // What this member computed, at the indexes that all compare, and after `every` entry. Indexes rise.
  void Record(Hashes hashes, Hashes every = {});
  // What another member says it computed.
  void Report(raft::NodeId from, std::span<const StateHash> hashes);
  // Who votes; reports of all others but learners' about themselves are of no interest.
  void SetVoters(std::vector<raft::NodeId> voters);
  // This member gives its state away as of `index`: all are to compare there.
  void Gives(raft::LogIndex index, uint64_t hash);
  // This member's state was replaced by that of `from` as of `index`: what it computed before counts for
  // nothing.
  void StateReplaced(raft::NodeId from, raft::LogIndex index, uint64_t hash);

  // What has been recorded since the last call, the newest kSent of it.
  std::vector<StateHash> TakeUnsent();
  // The newest kSent of this member's own. For a member that has just been connected, and for all while
  // anybody differs: what was sent before may have been lost.
  std::vector<StateHash> Newest() const;

  Verdict verdict() const { return verdict_; }
  // The highest index at which a majority was seen to agree with this member.
  raft::LogIndex agreed() const { return agreed_; }
  // Where this member's state was copied from another's, while that is in doubt; else 0.
  raft::LogIndex copied_at() const { return copied_at_; }
  // The lowest index still remembered at which this verdict was reached; 0 when sound.
  raft::LogIndex differs_at() const { return differs_at_; }
  // Voters that differ from a majority to which this member belongs.
  const std::vector<raft::NodeId>& diverged() const { return diverged_; }
  // Whether this member is to repeat what it computed, since much depends on each report and any may have
  // been lost: members are known to differ, or its own state is a copy in doubt, which others then answer.
  bool unsettled() const {
    return verdict_ != Verdict::kSound || !diverged_.empty() || copied_at_ != raft::LogIndex();
  }

 private:
  struct Said {
    uint64_t hash = 0;
    raft::LogIndex copied_at;  // as in StateHash
  };
  using Chain = std::map<raft::LogIndex, Said>;
  // What the voters say at one index.
  struct Tally {
    size_t heard = 0;       // of them, copies included
    bool unanimous = true;  // none of these differs from another
    size_t alike = 0;       // votes of the largest group …
    uint64_t hash = 0;      // … and its hash
  };
  // Another voter and this member at the newest index that both have.
  enum class Relation : uint8_t { kUnknown, kEqual, kDiffers };

  void NoteOwn(raft::LogIndex index, uint64_t hash);
  void Send(raft::LogIndex index);
  // What this member computed there, if it is remembered.
  std::optional<uint64_t> Computed(raft::LogIndex index) const;
  // Notes this member's hash at an index that another one reported, if it is remembered.
  void Recall(raft::LogIndex index);
  void Judge();
  Tally Count(raft::LogIndex index) const;
  // Gives copies their votes back, as far as they have been confirmed.
  void ConfirmCopies();
  bool Counts(const Said& said) const { return said.copied_at <= confirmed_; }
  bool OwnCounts(raft::LogIndex index) const;
  Relation RelationTo(raft::NodeId voter, raft::LogIndex* at) const;
  // Of those remembered.
  raft::LogIndex FirstDifference(raft::NodeId voter) const;
  // What the voters' hashes at one index come to, this member's being `own`.
  Verdict JudgeAt(raft::LogIndex index, uint64_t own) const;
  size_t majority() const { return voters_.size() / 2 + 1; }
  bool votes(raft::NodeId id) const;

  const raft::NodeId self_;
  std::vector<raft::NodeId> voters_;
  std::map<raft::LogIndex, uint64_t> own_;
  std::map<raft::NodeId, Chain> others_;
  std::set<raft::LogIndex> unsent_;  // of own_
  // After each of the newest entries, without gaps.
  std::deque<std::pair<raft::LogIndex, uint64_t>> recent_;
  std::set<raft::LogIndex> awaited_;  // reported by others, not applied here yet
  raft::LogIndex copied_at_;
  raft::NodeId copied_from_;  // 0: it was another process that copied it
  raft::LogIndex confirmed_;  // copies as of here and before are as good as computed

  Verdict verdict_ = Verdict::kSound;
  raft::LogIndex agreed_;
  raft::LogIndex differs_at_;
  std::vector<raft::NodeId> diverged_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_STATE_HASHES_H_
