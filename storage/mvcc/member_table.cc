#include "storage/mvcc/member_table.h"

#include <algorithm>
#include <utility>

namespace cairn::storage {

namespace {

bool Votes(const raft::Configuration& configuration, uint64_t id) {
  return std::binary_search(configuration.voters.begin(), configuration.voters.end(), raft::NodeId(id));
}

bool Shares(const MemberTable::Change& change, const MemberTable::Record& record) {
  return std::any_of(change.peer_urls().begin(), change.peer_urls().end(), [&](const std::string& url) {
    return std::find(record.peer_urls().begin(), record.peer_urls().end(), url) != record.peer_urls().end();
  });
}

// The later term counts; within one both hold.
void Raise(const cairn::internal::MemberPromise& seen, cairn::internal::MemberPromise* promise) {
  if (seen.term() < promise->term()) return;
  cairn::internal::MemberPromise raised = seen;
  if (seen.term() == promise->term()) {
    raised.set_start(std::max(seen.start(), promise->start()));
    if (seen.vote() == 0) raised.set_vote(promise->vote());
    raised.set_index(std::max(seen.index(), promise->index()));
  }
  *promise = std::move(raised);
}

}  // namespace

void MemberTable::Load(Record record) {
  const uint64_t id = record.member_id();
  records_[id] = std::move(record);
}

const MemberTable::Record* MemberTable::FindMember(uint64_t id) const {
  const auto it = records_.find(id);
  return it == records_.end() || it->second.removed() ? nullptr : &it->second;
}

bool MemberTable::IsRemoved(uint64_t id) const {
  const auto it = records_.find(id);
  return it != records_.end() && it->second.removed();
}

std::set<uint64_t> MemberTable::TakeChanged() { return std::exchange(changed_, {}); }

MemberTable::Record* MemberTable::Mutable(uint64_t id) {
  const auto it = records_.find(id);
  if (it == records_.end() || it->second.removed()) return nullptr;
  changed_.insert(id);
  return &it->second;
}

// --- Checks ---

ClientError MemberTable::Check(const Change& change, const raft::Configuration& configuration) const {
  switch (change.kind()) {
    case Change::ADD:
      return CheckAdd(change, configuration);
    case Change::REMOVE:
      return CheckRemove(change, configuration);
    case Change::UPDATE:
      return CheckUpdate(change);
    case Change::PROMOTE:
      return CheckPromote(change, configuration);
    case Change::REPLACE:
      return CheckReplace(change, configuration);
    default:
      return ClientError::kMemberNotFound;  // a kind that this version does not know names no member
  }
}

ClientError MemberTable::CheckNewId(uint64_t id) const {
  if (IsRemoved(id)) return ClientError::kMemberNotFound;  // etcd's answer, too
  return id == 0 || records_.contains(id) ? ClientError::kMemberExists : ClientError::kOk;
}

bool MemberTable::UrlsInUse(const Change& change, const std::set<uint64_t>& except) const {
  return std::any_of(records_.begin(), records_.end(), [&](const auto& entry) {
    return !except.contains(entry.first) && !entry.second.removed() && Shares(change, entry.second);
  });
}

MemberTable::Voters MemberTable::CountVoters(const raft::Configuration& configuration) const {
  Voters voters;
  for (const auto& [id, record] : records_) {
    if (record.removed() || record.learner()) continue;
    ++voters.all;
    if (record.incarnation() != 0 || Votes(configuration, id)) ++voters.started;
  }
  return voters;
}

ClientError MemberTable::CheckAdd(const Change& change, const raft::Configuration& configuration) const {
  if (change.peer_urls().empty()) return ClientError::kMemberBadUrls;
  if (!change.learner()) {
    const Voters voters = CountVoters(configuration);
    // A member that was restored alone is to grow although its second has not started yet.
    const bool one_of_two = voters.all == 2 && voters.started == 1;
    if (!one_of_two && !voters.HasQuorum()) return ClientError::kNotEnoughStarted;
  }
  const ClientError error = CheckNewId(change.member_id());
  if (error != ClientError::kOk) return error;
  if (UrlsInUse(change, {})) return ClientError::kPeerUrlExists;
  if (!change.learner()) return ClientError::kOk;
  // Observers stay for good, so they must not take the place of a member that joins as a learner.
  const auto alike = std::ranges::count_if(records_, [&change](const auto& entry) {
    return entry.second.learner() && !entry.second.removed() && entry.second.observer() == change.observer();
  });
  if (change.observer()) return alike >= kMaxObservers ? ClientError::kTooManyObservers : ClientError::kOk;
  return alike >= std::max<int64_t>(change.max_learners(), 1) ? ClientError::kTooManyLearners
                                                              : ClientError::kOk;
}

ClientError MemberTable::CheckRemove(const Change& change, const raft::Configuration& configuration) const {
  const Record* member = FindMember(change.member_id());
  if (member == nullptr) return ClientError::kMemberNotFound;
  if (member->learner()) return ClientError::kOk;
  Voters remaining;
  for (const auto& [id, record] : records_) {
    if (record.removed() || record.learner() || id == change.member_id()) continue;
    ++remaining.all;
    if (Votes(configuration, id)) ++remaining.started;
  }
  // The last voter stays even when it does not vote: the table would stand for a cluster of nobody.
  if (!Votes(configuration, change.member_id()) && remaining.started > 0) return ClientError::kOk;
  return remaining.HasQuorum() ? ClientError::kOk : ClientError::kNotEnoughStarted;
}

ClientError MemberTable::CheckUpdate(const Change& change) const {
  if (change.peer_urls().empty()) return ClientError::kMemberBadUrls;
  const uint64_t id = change.member_id();
  const Record* member = FindMember(id);
  if (member == nullptr) return ClientError::kMemberNotFound;
  std::set<uint64_t> except = {id, member->replaces()};
  for (const auto& [other, record] : records_) {
    if (record.replaces() == id) except.insert(other);
  }
  return UrlsInUse(change, except) ? ClientError::kPeerUrlExists : ClientError::kOk;
}

ClientError MemberTable::CheckPromote(const Change& change, const raft::Configuration& configuration) const {
  const Record* member = FindMember(change.member_id());
  if (member == nullptr) return ClientError::kMemberNotFound;
  if (!member->learner()) return ClientError::kNotLearner;
  if (member->observer()) return ClientError::kObserverNeverVotes;
  if (member->incarnation() == 0) return ClientError::kLearnerNotReady;
  Voters voters = CountVoters(configuration);
  ++voters.all;
  ++voters.started;
  return voters.HasQuorum() ? ClientError::kOk : ClientError::kNotEnoughStarted;
}

ClientError MemberTable::CheckReplace(const Change& change, const raft::Configuration& configuration) const {
  if (change.peer_urls().empty()) return ClientError::kMemberBadUrls;
  if (FindMember(change.replaces()) == nullptr) return ClientError::kMemberNotFound;
  const ClientError error = CheckNewId(change.member_id());
  if (error != ClientError::kOk) return error;
  // The new one may have the old one's address: it often is the same machine with a new disk.
  if (UrlsInUse(change, {change.replaces()})) return ClientError::kPeerUrlExists;
  // Two for one would make the cluster grow.
  const bool under_way = Votes(configuration, change.replaces()) &&
                         std::any_of(records_.begin(), records_.end(), [&](const auto& entry) {
                           return entry.second.replaces() == change.replaces() && !entry.second.removed();
                         });
  return under_way ? ClientError::kNotEnoughStarted : ClientError::kOk;
}

// --- Changes ---

void MemberTable::Apply(const Change& change, const raft::Configuration& configuration, uint64_t index) {
  const uint64_t id = change.member_id();
  switch (change.kind()) {
    case Change::ADD: {
      Record& record = records_[id];
      record.set_member_id(id);
      *record.mutable_peer_urls() = change.peer_urls();
      record.set_planned_name(change.planned_name());
      record.set_learner(change.learner());
      record.set_observer(change.learner() && change.observer());
      record.set_auto_promote(change.learner() && change.auto_promote() && !change.observer());
      changed_.insert(id);
      break;
    }
    case Change::REMOVE:
      return Remove(id, index);
    case Change::UPDATE:
      // Addresses alone: what it is in the cluster stays (etcd made a learner a voter here).
      *Mutable(id)->mutable_peer_urls() = change.peer_urls();
      break;
    case Change::PROMOTE:
      return MakeVoter(id);
    case Change::REPLACE:
      return Replace(change, configuration, index);
    default:
      break;
  }
}

void MemberTable::Replace(const Change& change, const raft::Configuration& configuration, uint64_t index) {
  const Record old = records_[change.replaces()];
  Record record;
  record.set_member_id(change.member_id());
  *record.mutable_peer_urls() = change.peer_urls();
  record.set_planned_name(change.planned_name());
  if (Votes(configuration, old.member_id())) {
    record.set_replaces(old.member_id());
  } else {
    // One that does not vote is not needed until the new one does; what it was meant to be goes over.
    record.set_learner(old.learner());
    record.set_observer(old.observer());
    record.set_auto_promote(old.auto_promote());
    record.set_replaces(old.replaces());
    Remove(old.member_id(), index);
  }
  changed_.insert(record.member_id());
  Load(std::move(record));
}

void MemberTable::Remove(uint64_t id, uint64_t index) {
  Record* member = Mutable(id);
  if (member == nullptr) return;
  Record removed;
  removed.set_member_id(id);
  removed.set_name(member->name());
  removed.set_removed(true);
  removed.set_removed_at(index);
  *member = std::move(removed);
  for (auto& [other, record] : records_) {
    if (record.replaces() != id) continue;
    record.clear_replaces();
    changed_.insert(other);
  }
  ForgetOldRemoved();
}

void MemberTable::ForgetOldRemoved() {
  std::vector<std::pair<uint64_t, uint64_t>> removed;  // when, who
  for (const auto& [id, record] : records_) {
    if (record.removed()) removed.emplace_back(record.removed_at(), id);
  }
  std::sort(removed.begin(), removed.end());
  for (size_t i = 0; i + kMaxRemovedMembers < removed.size(); ++i) {
    records_.erase(removed[i].second);
    changed_.insert(removed[i].second);
  }
}

void MemberTable::MakeVoter(uint64_t id) {
  if (Record* member = Mutable(id)) {
    member->clear_learner();
    member->clear_auto_promote();
  }
}

void MemberTable::SetIncarnation(uint64_t id, uint64_t incarnation) {
  if (Record* member = Mutable(id)) member->set_incarnation(incarnation);
}

void MemberTable::SetSeen(const cairn::internal::MemberSeen& seen) {
  const Record* member = FindMember(seen.member_id());
  if (member == nullptr || member->incarnation() == 0 || member->incarnation() != seen.incarnation()) return;
  Record record = *member;
  if (seen.start().number() > record.start().number()) *record.mutable_start() = seen.start();
  if (seen.has_promise()) Raise(seen.promise(), record.mutable_promise());
  if (record.SerializeAsString() == member->SerializeAsString()) return;
  *Mutable(seen.member_id()) = std::move(record);
}

void MemberTable::SetSpaceAlarm(uint64_t member_id, cairn::internal::AlarmChange::Author author) {
  const Record* member = FindMember(member_id);
  if (member != nullptr && member->space_alarm() != author) Mutable(member_id)->set_space_alarm(author);
}

void MemberTable::Found(const cairn::internal::ClusterFounding& founding) {
  for (const Record& record : founding.members()) {
    records_[record.member_id()] = record;
    changed_.insert(record.member_id());
  }
}

bool MemberTable::SetAttributes(const cairn::internal::MemberAttributes& attributes, bool any) {
  const uint64_t id = attributes.member_id();
  if (any && !records_.contains(id)) records_[id].set_member_id(id);
  Record* member = Mutable(id);
  if (member == nullptr) return false;
  if (attributes.snapshot_unix_s() != 0) {
    member->set_snapshot_unix_s(attributes.snapshot_unix_s());
    return true;
  }
  member->set_name(attributes.name());
  member->clear_planned_name();
  *member->mutable_client_urls() = attributes.client_urls();
  return true;
}

}  // namespace cairn::storage
