// Tells an older copy of a data directory from the directory itself. A member that is given one back has
// forgotten votes that it gave and entries that it acknowledged; counting it again could elect a leader
// without them.
//
// Two things give it away. The start: each start of a directory raises a number in it and draws a token, so
// that one which is started after its copy, or beside it, is seen to be another. And what it promised: every
// message that a member may send only when something is on its disk tells the others what every later start
// of that directory must show.
//
//   start 4 shown, acknowledges up to (term 7, index 90)
//   start 5 shows  (7, 90) or further     a restart
//                  (7, 80), (6, 200)      an older copy: refused
//   start 4 or 5 with another token       a copy that was started as well: refused
//
// The leader records each new start in the member table. A member that refuses a peer records the broken
// promise there too, for members that start later. An unknown newer start is accepted without waiting for the
// record, because all members may restart together.
//
// A refusal bars only directories that lack something. Barring the member for good would also lock out its
// newest directory after an operator has merely mixed up two disks.
//
// These cases are not detected, because no running member knows better:
// - The copy lacks only promises to members that have restarted since, and the original directory was not
//   started after the copy was made. This is harmless once the others have committed anything without the
//   member. It is harmful if the copy is put back while the only member that heard the promise is down too,
//   before a leader was elected without both. That equals losing two disks of three.
// - A leader returns with a copy made during the same leadership, and the copy lacks only what the leader
//   stored after its last heartbeat.
// - Two processes resume from identical images of one frozen machine. The process that connected last counts.
// - The cluster has a single member.
//
// Thread safety: none; belongs to the core loop. Deterministic.
// Survives a crash: what the table of members has of it (internal.MemberSeen).
#ifndef CAIRN_SERVER_CORE_NODE_PEER_STARTS_H_
#define CAIRN_SERVER_CORE_NODE_PEER_STARTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "proto/internal/command.pb.h"
#include "raft/types.h"
#include "server/loop/ports.h"
#include "storage/ports/log_store.h"

namespace cairn::server {

// What a member shows that runs on `log`, which nothing has been appended to yet.
PeerStart ShownStart(uint64_t incarnation, const storage::DirectoryStart& start,
                     const storage::LogStore& log);

class PeerStarts {
 public:
  explicit PeerStarts(raft::NodeId self) : self_(self) {}

  // The table of members is this now.
  void SetRecorded(const std::vector<internal::MemberRecord>& members);

  // DATA_LOSS, with what happened and what to do: it runs on an older copy of its data directory. One on
  // another directory than was known is not judged here.
  absl::Status Judge(raft::NodeId member, const PeerStart& shown) const;

  // It has shown this and was not refused: what it says from now on it says in that start, perhaps before
  // OnUp.
  void OnAccepted(raft::NodeId member, const PeerStart& shown);

  // It runs on what it has shown, and was not refused.
  void OnUp(raft::NodeId member, const PeerStart& shown);

  // A message of a member: what it says to be on the sender's disk.
  void OnMessage(const raft::Message& message);

  // What is known of the member and its record lacks: its newest start and, if `promise`, what it promised.
  std::optional<internal::MemberSeen> ToRecord(raft::NodeId member, bool promise) const;

 private:
  // Ordered by term, then index.
  struct Promise {
    uint64_t start = 0;  // number of the start in which it was made
    raft::Term term;
    raft::NodeId vote;  // in `term`; 0: not known
    raft::LogIndex index;
  };
  struct Known {
    uint64_t incarnation = 0;
    storage::DirectoryStart start;
    Promise promise;
    uint64_t speaks = 0;  // number of the start in which it says what comes now
  };

  static bool Reaches(const Promise& reached, const Promise& promise);
  static absl::Status Compare(raft::NodeId member, const Known& known, const PeerStart& shown);

  const raft::NodeId self_;
  std::map<raft::NodeId, Known> met_;       // in this life of this process
  std::map<raft::NodeId, Known> recorded_;  // in the table
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_PEER_STARTS_H_
