#include "tests/simulation/zookeeper_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/zookeeper/paths.h"

namespace cairn::sim {
namespace {

using zookeeper::Code;
using zookeeper::EventType;
using zookeeper::Op;

// A busy member's clock runs a few milliseconds ahead of the scheduler.
constexpr absl::Duration kZkBusySlack = absl::Milliseconds(50);
// Covers late frames, an election, and a lease that the new leader counts again.
constexpr absl::Duration kZkExpirySlack = absl::Seconds(6);

std::string DescribeZkEvent(const ZkEvent& event) {
  return absl::StrCat("event ", static_cast<int>(event.type), " of ", event.path, " at zxid ", event.zxid);
}

std::string DescribeZkRequest(const ZkRequest& request) {
  std::string text = absl::StrCat("request ", request.xid);
  for (const ZkOperation& operation : request.operations)
    absl::StrAppend(&text, " (opcode ", static_cast<int>(operation.op), " ", operation.path, ")");
  return text;
}

bool IsLoneDelete(const ZkRequest& request) {
  return request.operations.size() == 1 && request.operations[0].op == Op::kDelete;
}

}  // namespace

// --- What the members apply ---

void ZooKeeperHistory::OnMemberStart(int64_t revision) {
  // The member had flushed a revision, and died before it could report it.
  if (revision > applied_) incomplete_ = true;
}

void ZooKeeperHistory::OnApplied(int64_t zxid, const ZkRevision& revision, absl::Duration now) {
  if (!judges()) return;
  if (zxid <= applied_) {
    if (revision != log_[zxid]) Violate(absl::StrCat("two members apply different changes at zxid ", zxid));
    return;
  }
  applied_ = zxid;
  log_[zxid] = revision;
  for (const int64_t id : revision.attached) {
    if (sessions_[id].ended_at.has_value()) Violate(absl::StrCat("session ", id, " returns after its end"));
    sessions_[id].attached_at = now;
  }
  if (!revision.ended.empty()) {
    CheckExpiry(zxid, revision, now);
  } else if (!revision.nodes.empty() && !IsSweep(revision.nodes, zxid, now)) {
    CheckAuthor(zxid, revision.nodes);
  }
  if (!judges()) return;
  for (const ZkChange& change : revision.nodes) tree_.Apply(zxid, change);
}

void ZooKeeperHistory::CheckExpiry(int64_t zxid, const ZkRevision& revision, absl::Duration now) {
  std::set<std::string> owned;
  for (const int64_t id : revision.ended) {
    owned.merge(tree_.NodesOf(id, zxid - 1));
    sessions_[id].ended_at = now;
    if (!sessions_[id].asked_to_close) ++expiries_;
    CheckTrust(id);
  }
  for (const ZkChange& change : revision.nodes) {
    if (change.data.has_value() || owned.erase(change.path) == 0)
      Violate(absl::StrCat("a session's end at zxid ", zxid, " changes the foreign node ", change.path));
  }
  if (!owned.empty())
    Violate(absl::StrCat("the ephemeral node ", *owned.begin(), " outlives its session at zxid ", zxid));
}

void ZooKeeperHistory::CheckTrust(int64_t id) {
  const Session& session = sessions_[id];
  if (session.asked_to_close || !session.ended_at.has_value() || *session.ended_at >= session.trusted_until)
    return;
  Violate(absl::StrCat("session ", id, " expired at ", absl::FormatDuration(*session.ended_at),
                       ", but its client trusts its locks until ",
                       absl::FormatDuration(session.trusted_until)));
}

bool ZooKeeperHistory::IsSweep(const std::vector<ZkChange>& changes, int64_t zxid, absl::Duration now) const {
  if (changes.size() != 1 || changes[0].data.has_value()) return false;
  const ZooKeeperTree::Node* node = tree_.Find(changes[0].path, zxid - 1);
  if (node == nullptr || !node->children.empty()) return false;
  if (node->written.is_container) return node->children_created > 0;
  return node->written.due_ms != 0 && node->written.due_ms < absl::ToInt64Milliseconds(now);
}

Code ZooKeeperHistory::Outcome(const ZkRequest& request, int64_t zxid) const {
  for (const ZkOperation& operation : request.operations) {
    if (const Code code = tree_.Outcome(operation, zxid); code != Code::kOk) return code;
  }
  return Code::kOk;
}

bool ZooKeeperHistory::Explains(const ZkRequest& request, int64_t session,
                                const std::vector<ZkChange>& changes, int64_t zxid) const {
  const auto makes = [&](const ZkOperation& operation, const ZkChange& change) {
    const bool same_effect = operation.op == Op::kDelete
                                 ? !change.data.has_value()
                                 : zookeeper::IsWrite(operation.op) && change.data == operation.data;
    if (!same_effect || change.path != tree_.Target(operation, zxid - 1)) return false;
    return !operation.is_create() || change.owner == (operation.is_ephemeral() ? session : 0);
  };
  return std::ranges::equal(request.operations, changes, makes) && Outcome(request, zxid - 1) == Code::kOk;
}

void ZooKeeperHistory::CheckAuthor(int64_t zxid, const std::vector<ZkChange>& changes) {
  std::string author = "no unanswered request";
  for (size_t number = 0; number < connections_.size(); ++number) {
    Connection& connection = connections_[number];
    for (size_t at = 0; at < connection.unanswered.size(); ++at) {
      const Pending& pending = connection.unanswered[at];
      if (pending.applied || !Explains(pending.request, connection.session, changes, zxid)) continue;
      const Session& session = sessions_[connection.session];
      if (session.connection == number && !session.ended_at.has_value())
        return CheckPrefix(connection, at, zxid);
      author = absl::StrCat(session.ended_at.has_value() ? "the ended" : "an old connection of", " session ",
                            connection.session);
    }
  }
  Violate(absl::StrCat(author, " changes ", changes[0].path, " at zxid ", zxid));
}

void ZooKeeperHistory::CheckPrefix(Connection& connection, size_t at, int64_t zxid) {
  Pending& write = connection.unanswered[at];
  if (IsLoneDelete(write.request)) return;
  write.applied = true;
  for (size_t i = 0; i < connection.unanswered.size(); ++i) {
    const Pending& other = connection.unanswered[i];
    if (i > at && other.applied) {
      Violate(absl::StrCat(DescribeZkRequest(write.request), " of session ", connection.session,
                           " is applied after a later write, at zxid ", zxid));
    }
    if (i >= at || other.applied || terms_.has_quota || other.request.operations.size() > 1) continue;
    // A failed write leaves no trace. This write cannot have failed, because its node existed throughout.
    const ZkOperation& set = other.request.operations[0];
    if (set.op != Op::kSetData || set.version != zookeeper::kAnyVersion) continue;
    const ZooKeeperTree::Node* node = tree_.Find(set.path, zxid - 1);
    if (node == nullptr || node->stat.czxid > other.applied_before) continue;
    Violate(absl::StrCat("the applied writes of session ", connection.session, " form no prefix: zxid ", zxid,
                         " skips ", DescribeZkRequest(other.request)));
  }
}

// --- Sessions ---

size_t ZooKeeperHistory::Connected(int64_t id, absl::Duration timeout) {
  if (!sessions_.contains(id)) Violate(absl::StrCat("a client gets session ", id, ", which never began"));
  sessions_[id].timeout = timeout;
  sessions_[id].connection = connections_.size();
  connections_.push_back({.session = id});
  return connections_.size() - 1;
}

void ZooKeeperHistory::ToldExpired(int64_t id) {
  if (!sessions_[id].ended_at.has_value())
    Violate(absl::StrCat("the live session ", id, " is called expired"));
}

void ZooKeeperHistory::Heard(size_t connection, ZkFrameTimes times) {
  const int64_t id = connections_[connection].session;
  Session& session = sessions_[id];
  // This is two thirds of the timeout, less what a fast leader and a slow member take from it.
  const absl::Duration trust = session.timeout / (1 + terms_.clock_error) -
                               session.timeout / (3 * (1 - terms_.clock_error)) - kZkBusySlack;
  const absl::Duration silence_ends = times.last_input + session.timeout / (1 + terms_.clock_error);
  session.trusted_until = std::max(session.trusted_until, std::min(times.sent + trust, silence_ends));
  CheckTrust(id);
}

std::string ZooKeeperHistory::CheckEnd(const std::set<int64_t>& held, absl::Duration healed,
                                       absl::Duration now) const {
  if (incomplete_) return "";
  for (const auto& [id, session] : sessions_) {
    if (session.ended_at.has_value() || held.contains(id)) continue;
    // The timeout is unknown if the client never got the session.
    const absl::Duration timeout = std::max(session.timeout, absl::Seconds(4));
    if (std::max(healed, session.attached_at) + timeout + kZkExpirySlack < now)
      return absl::StrCat("session ", id, " has no client, and still lives at ", absl::FormatDuration(now));
  }
  return "";
}

// --- Answers ---

void ZooKeeperHistory::Sent(size_t number, ZkRequest request) {
  Connection& connection = connections_[number];
  if (request.operations[0].op == Op::kCloseSession) sessions_[connection.session].asked_to_close = true;
  if (request.operations[0].op == Op::kSetWatches2) connection.restores_watches = true;
  connection.unanswered.push_back({std::move(request), applied_});
}

void ZooKeeperHistory::Answered(size_t number, const ZkAnswer& answer) {
  if (!judges()) return;
  Connection& connection = connections_[number];
  const int64_t id = connection.session;
  Session& session = sessions_[id];
  if (connection.unanswered.empty() || connection.unanswered.front().request.xid != answer.xid)
    return Violate(absl::StrCat("session ", id, " gets answer ", answer.xid, " out of order"));
  const Pending pending = std::move(connection.unanswered.front());
  connection.unanswered.pop_front();
  const ZkOperation& first = pending.request.operations[0];
  if (pending.applied && answer.code != Code::kOk)
    return Violate(absl::StrCat(DescribeZkRequest(pending.request), " was applied, but is refused"));
  if (answer.code == Code::kSessionExpired) return ToldExpired(id);
  if (answer.code == Code::kSessionMoved) return;
  if (first.op == Op::kCloseSession) {
    if (!session.ended_at.has_value()) Violate(absl::StrCat("session ", id, " outlives its close"));
    return;
  }

  CheckZxid(id, answer);
  if (zookeeper::IsWrite(first.op)) {
    CheckWrite(id, pending.request, answer);
  } else if (zookeeper::IsNodeRead(first.op)) {
    CheckRead(first, answer);
  } else if (answer.code != Code::kOk) {
    Violate(absl::StrCat(DescribeZkRequest(pending.request), " fails with ", static_cast<int>(answer.code)));
  }
  session.last_zxid = answer.zxid;
  if (first.op == Op::kSync) session.synced_zxid = pending.applied_before;
  if (first.op == Op::kSetWatches2) OnWatchesRestored(connection, answer.zxid);
  CheckNothingOwed(id, answer.zxid);
  AddWatch(session, first, answer);
}

void ZooKeeperHistory::CheckZxid(int64_t id, const ZkAnswer& answer) {
  const Session& session = sessions_[id];
  if (answer.zxid > applied_) {
    Violate(absl::StrCat("session ", id, " sees zxid ", answer.zxid, ", which no member has applied"));
  } else if (answer.zxid < session.last_zxid) {
    Violate(absl::StrCat("the zxid of session ", id, " falls from ", session.last_zxid, " to ", answer.zxid));
  } else if (answer.zxid < session.synced_zxid) {
    Violate(absl::StrCat("session ", id, " sees zxid ", answer.zxid, " after a sync that began at zxid ",
                         session.synced_zxid));
  }
}

void ZooKeeperHistory::CheckWrite(int64_t id, const ZkRequest& request, const ZkAnswer& answer) {
  if (answer.code == Code::kQuotaExceeded && terms_.has_quota) return;
  if (answer.code != Code::kOk) {
    if (answer.code == Outcome(request, answer.zxid)) return;
    return Violate(absl::StrCat(DescribeZkRequest(request), " fails with ", static_cast<int>(answer.code),
                                ", unlike the model at zxid ", answer.zxid));
  }
  if (!Explains(request, id, log_[answer.zxid].nodes, answer.zxid) ||
      !acknowledged_.insert(answer.zxid).second)
    return Violate(
        absl::StrCat("the acknowledged ", DescribeZkRequest(request), " is not at zxid ", answer.zxid));
  if (answer.zxid == sessions_[id].last_zxid)
    return Violate(absl::StrCat("session ", id, " saw zxid ", answer.zxid, " before it wrote it"));
  const std::string target = tree_.Target(request.operations[0], answer.zxid - 1);
  if (answer.text.has_value() && answer.text != target)
    return Violate(absl::StrCat("the new node ", target, " is called ", *answer.text));
  CheckContent(target, {.zxid = answer.zxid, .stat = answer.stat});
}

void ZooKeeperHistory::CheckRead(const ZkOperation& read, const ZkAnswer& answer) {
  if (answer.code == tree_.Outcome(read, answer.zxid)) return CheckContent(read.path, answer);
  Violate(absl::StrCat("a read of ", read.path, " ends with ", static_cast<int>(answer.code),
                       ", unlike the model at zxid ", answer.zxid));
}

void ZooKeeperHistory::CheckContent(const std::string& path, const ZkAnswer& answer) {
  const ZooKeeperTree::Node* node = tree_.Find(path, answer.zxid);
  if (node == nullptr) return;
  const auto check = [&](const char* what, const auto& shown, const auto& expected) {
    if (shown.has_value() && shown != expected)
      Violate(absl::StrCat("an answer shows other ", what, " of ", path, " than the model at zxid ",
                           answer.zxid));
  };
  check("data", answer.text, node->written.data);
  check("children", answer.children, node->children);
  check("Stat fields", answer.stat, node->stat);
}

// --- Watches ---

const ZkEvent* ZooKeeperHistory::Owed(const WatchKey& key, Watch& watch) const {
  const auto& [path, kind] = key;
  for (; watch.next < tree_.events().size(); ++watch.next) {
    const ZkEvent& event = tree_.events()[watch.next];
    if (kind == WatchKind::kRecursive ? !zookeeper::IsWithin(event.path, path) : event.path != path) continue;
    const bool is_about_children = event.type == EventType::kChildrenChanged;
    if (event.type == EventType::kDeleted || is_about_children == (kind == WatchKind::kChildren))
      return &event;
  }
  return nullptr;
}

void ZooKeeperHistory::CheckNothingOwed(int64_t id, int64_t zxid) {
  for (auto& [key, watch] : sessions_[id].watches) {
    const ZkEvent* owed = Owed(key, watch);
    if (owed != nullptr && owed->zxid <= zxid)
      Violate(absl::StrCat("session ", id, " sees zxid ", zxid, " without ", DescribeZkEvent(*owed)));
  }
}

void ZooKeeperHistory::AddWatch(Session& session, const ZkOperation& operation, const ZkAnswer& answer) {
  const bool awaits_creation = operation.op == Op::kExists && answer.code == Code::kNoNode;
  if (!operation.watch || (answer.code != Code::kOk && !awaits_creation)) return;
  WatchKind kind = WatchKind::kData;
  if (operation.op == Op::kGetChildren2) kind = WatchKind::kChildren;
  if (operation.op == Op::kAddWatch) kind = WatchKind::kRecursive;
  session.watches.try_emplace({operation.path, kind},
                              Watch{tree_.FirstEventAfter(answer.zxid), awaits_creation});
}

zookeeper::WatchLists ZooKeeperHistory::WatchesOf(int64_t id) const {
  zookeeper::WatchLists lists;
  for (const auto& [key, watch] : sessions_.at(id).watches) {
    if (key.second == WatchKind::kData)
      (watch.awaits_creation ? lists.exists : lists.data).push_back(key.first);
    if (key.second == WatchKind::kChildren) lists.children.push_back(key.first);
    if (key.second == WatchKind::kRecursive) lists.recursive.push_back(key.first);
  }
  return lists;
}

// ZooKeeper replays nothing for a recursive watch, and cannot see that a missing node has existed meanwhile.
void ZooKeeperHistory::OnWatchesRestored(Connection& connection, int64_t zxid) {
  connection.restores_watches = false;
  for (auto& [key, watch] : sessions_[connection.session].watches) {
    const bool is_still_missing = watch.awaits_creation && tree_.Find(key.first, zxid) == nullptr;
    if (is_still_missing || key.second == WatchKind::kRecursive) watch.next = tree_.FirstEventAfter(zxid);
  }
}

void ZooKeeperHistory::Notified(size_t number, const ZkEvent& event) {
  if (!judges()) return;
  ++events_;
  Connection& connection = connections_[number];
  if (connection.restores_watches ? TakeMissedEvent(connection, event)
                                  : TakeEvent(sessions_[connection.session], event))
    return;
  Violate(absl::StrCat("session ", connection.session, " gets ", DescribeZkEvent(event),
                       ", which none of its watches awaits"));
}

bool ZooKeeperHistory::TakeEvent(Session& session, const ZkEvent& event) {
  bool taken = false;
  for (auto watch = session.watches.begin(); watch != session.watches.end();) {
    const ZkEvent* owed = Owed(watch->first, watch->second);
    const bool fires = owed != nullptr && *owed == event;
    taken = taken || fires;
    if (fires) ++watch->second.next;
    watch = fires && watch->first.second != WatchKind::kRecursive ? session.watches.erase(watch)
                                                                  : std::next(watch);
  }
  return taken;
}

// setWatches sees only the current state, so its event may stand for several changes.
bool ZooKeeperHistory::TakeMissedEvent(Connection& connection, const ZkEvent& event) {
  auto& watches = sessions_[connection.session].watches;
  const auto take = [&](WatchKind kind) {
    const auto watch = watches.find({event.path, kind});
    if (watch == watches.end() || Owed(watch->first, watch->second) == nullptr) return false;
    watches.erase(watch);
    return true;
  };
  if (event.type == EventType::kChildrenChanged) return take(WatchKind::kChildren);
  const bool had_data_watch = take(WatchKind::kData);
  if (event.type != EventType::kDeleted) return had_data_watch;
  // A deleted node may get one event for each kind of watch.
  if (take(WatchKind::kChildren) || had_data_watch) return connection.deleted.insert(event.path).second;
  return connection.deleted.erase(event.path) > 0;
}

}  // namespace cairn::sim
