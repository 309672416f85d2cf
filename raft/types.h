// The plain values that the Raft core takes and gives: entries, hard state, messages.
//
// Thread safety: value types. A Payload is immutable once made and may be shared between threads.
#ifndef CAIRN_RAFT_TYPES_H_
#define CAIRN_RAFT_TYPES_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/strong_int.h"

namespace cairn::raft {

using Term = StrongInt<struct TermTag, uint64_t>;          // election period; 0 = before the first
using LogIndex = StrongInt<struct LogIndexTag, uint64_t>;  // position in the log; the first entry is 1
using NodeId = StrongInt<struct NodeIdTag, uint64_t>;      // a member; 0 = none

// The bytes of an entry. Written once by the leader, then shared by log, messages and apply: never copied.
using Payload = std::shared_ptr<const std::string>;

enum class EntryType : uint8_t {
  kCommand = 0,     // for the state machine; a null payload is the no-op of a new term
  kConfChange = 1,  // a new configuration: raft/conf_change.h
};

struct Entry {
  Term term;
  LogIndex index;
  EntryType type = EntryType::kCommand;
  Payload data;

  size_t size_bytes() const { return data == nullptr ? 0 : data->size(); }
};

// What must be on disk before any message that follows from it leaves (Raft §5.1, figure 2), and the
// commit index, which need not be.
struct HardState {
  Term term;
  NodeId vote;
  LogIndex commit;

  bool operator==(const HardState&) const = default;
};

// The data directory that a member's messages must come from. One with another has lost its disk or was given
// an older one: it has forgotten votes and acknowledgements, and must not be counted under this id again.
struct Incarnation {
  NodeId id;
  uint64_t value = 0;

  bool operator==(const Incarnation&) const = default;
};

// Who votes, who only listens, and from which data directory. While `voters_outgoing` is not empty the
// configuration is joint (Raft §6): it holds the old voters, `voters` and `learners` the new ones; a voter
// that becomes a learner stands in both `voters_outgoing` and `learners` meanwhile. Every list is sorted by
// id.
//
// The newest configuration in the log counts, committed or not (Raft §6, thesis §4.1).
struct Configuration {
  std::vector<NodeId> voters;
  std::vector<NodeId> voters_outgoing;
  std::vector<NodeId> learners;
  std::vector<Incarnation> incarnations;  // of members that have started; every voter's is here

  bool joint() const { return !voters_outgoing.empty(); }
  bool IsVoter(NodeId id) const;  // in either half
  bool Contains(NodeId id) const;
  uint64_t IncarnationOf(NodeId id) const;  // 0: not known

  bool operator==(const Configuration&) const = default;
};

// The state as of one index: what a snapshot stands for. How it travels is not the core's business.
struct SnapshotMeta {
  LogIndex index;
  Term term;
  Configuration configuration;
};

enum class MessageType : uint8_t {
  kAppend = 1,  // AppendEntries; without entries: probe or heartbeat with a log position
  kAppendReply = 2,
  kHeartbeat = 3,  // carries commit and the newest read context
  kHeartbeatReply = 4,
  kPreVote = 5,  // thesis §9.6
  kPreVoteReply = 6,
  kVote = 7,
  kVoteReply = 8,
  kTimeoutNow = 9,  // leadership transfer, thesis §3.10
  kReadIndex = 10,  // a follower asks the leader for a read index
  kReadIndexReply = 11,
};

// How well a member could lead. A later value is worse. The numbers travel between members.
enum class Condition : uint8_t {
  kFit = 0,          // also what builds without this report say
  kStalled = 1,      // Its log or its state takes no writes.
  kQuarantined = 2,  // It waits for another member's state.
};

// One message between members. Unused fields are zero.
// What a refused kAppend answers: `index` is the refused position (the one before the entries).
struct Message {
  MessageType type = MessageType::kAppend;
  NodeId from;
  NodeId to;
  Term term;      // the sender's term (for kPreVote: the term it would campaign in)
  Term log_term;  // kAppend: term of the entry before `entries`; votes: term of the last entry
  // kAppend: index before `entries`; replies: last matching index; votes: last index; kHeartbeat: how far the
  // leader's own disk has its log, for those who watch over disks that forget.
  LogIndex index;
  LogIndex commit;
  bool reject = false;
  LogIndex reject_hint;  // kAppendReply with reject: where the sender should try next
  Term reject_term;      // kAppendReply with reject: term at reject_hint
  uint64_t context = 0;  // read context, or the id of a confirmation round
  bool force = false;    // kVote after kTimeoutNow: stickiness does not apply (thesis §3.10, §4.2.3)
                         // kAppendReply: only a sign of life, and no answer to an append
  Condition condition = Condition::kFit;  // kHeartbeatReply: the sender's
  std::vector<Entry> entries;
};

}  // namespace cairn::raft

#endif  // CAIRN_RAFT_TYPES_H_
