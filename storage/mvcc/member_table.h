// The table of members: who is meant to be in the cluster, as operators wished it. Raft's configuration
// follows it (the leader sees to that); what a member is there counts here only where a change could cost a
// quorum.
//
// Thread safety: none.
// Invariants:    ids are never reused while their record is kept; no two members that stay share a peer URL,
//                but a member and the one that replaces it; `replaces` names a member that votes.
//
// The rules are etcd's, in its order, so that tools see the errors they know. What differs:
// - A member counts as started once its data directory is known, in etcd once it has sent its name.
// - A voter that was added does not count in Raft's quorum before it has started and caught up, so adding one
//   is never a risk. etcd's rule for it stays nevertheless: it bounds how many that never start pile up.
// - Removing a voter that does not vote yet is always allowed: it takes nothing from the quorum, and is the
//   way out when it will never start. Of those that remain, only what votes counts as started.
// - What is certain (no such member, a learner or none) is said before what may pass (not enough started).
#ifndef CAIRN_STORAGE_MVCC_MEMBER_TABLE_H_
#define CAIRN_STORAGE_MVCC_MEMBER_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "proto/errors.h"
#include "proto/internal/command.pb.h"
#include "raft/types.h"

namespace cairn::storage {

// A removed member is told to stop when it connects, as long as its record is kept. A member whose record has
// been dropped must be stopped by hand. It cannot win an election, because its log is behind.
inline constexpr size_t kMaxRemovedMembers = 1000;
inline constexpr int kMaxObservers = 8;

class MemberTable {
 public:
  using Record = cairn::internal::MemberRecord;
  using Change = cairn::internal::MemberChange;

  // As it was stored.
  void Load(Record record);

  const std::map<uint64_t, Record>& all() const { return records_; }
  // nullptr: unknown or removed.
  const Record* FindMember(uint64_t id) const;
  bool IsRemoved(uint64_t id) const;

  // Whether an operator's change is allowed: kOk or the error.
  ClientError Check(const Change& change, const raft::Configuration& configuration) const;
  // One that is allowed, in the entry `index`.
  void Apply(const Change& change, const raft::Configuration& configuration, uint64_t index);

  // The same without a check, for what Raft's configuration has already done.
  void Remove(uint64_t id, uint64_t index);
  void MakeVoter(uint64_t id);
  void SetIncarnation(uint64_t id, uint64_t incarnation);
  // Raises what is known of its data directory; nothing happens if it runs on another one.
  void SetSeen(const cairn::internal::MemberSeen& seen);
  void SetSpaceAlarm(uint64_t member_id, cairn::internal::AlarmChange::Author author);

  void Found(const cairn::internal::ClusterFounding& founding);

  // False: there is no such member. `any`: one that is not known is taken, too.
  bool SetAttributes(const cairn::internal::MemberAttributes& attributes, bool any);

  // Whose records differ since the last call, in order; one that all() does not have is to be erased.
  std::set<uint64_t> TakeChanged();

 private:
  ClientError CheckAdd(const Change& change, const raft::Configuration& configuration) const;
  ClientError CheckRemove(const Change& change, const raft::Configuration& configuration) const;
  ClientError CheckUpdate(const Change& change) const;
  ClientError CheckPromote(const Change& change, const raft::Configuration& configuration) const;
  ClientError CheckReplace(const Change& change, const raft::Configuration& configuration) const;
  ClientError CheckNewId(uint64_t id) const;
  bool UrlsInUse(const Change& change, const std::set<uint64_t>& except) const;
  // Members that are meant to vote, and how many of them have started.
  struct Voters {
    int all = 0;
    int started = 0;
    bool HasQuorum() const { return started >= all / 2 + 1; }
  };
  Voters CountVoters(const raft::Configuration& configuration) const;

  void Replace(const Change& change, const raft::Configuration& configuration, uint64_t index);
  Record* Mutable(uint64_t id);  // of a member; noted as changed
  void ForgetOldRemoved();

  std::map<uint64_t, Record> records_;
  std::set<uint64_t> changed_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_MEMBER_TABLE_H_
