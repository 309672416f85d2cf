// What a member knows of the integrity of the cluster's data: how its state compares with the others'.
#ifndef CAIRN_SERVER_CORE_KERNEL_INTEGRITY_STATUS_H_
#define CAIRN_SERVER_CORE_KERNEL_INTEGRITY_STATUS_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "raft/types.h"
#include "storage/mvcc/store.h"
#include "storage/ports/types.h"

namespace cairn::server {

// What reading and verifying everything stored has found.
struct ScanReport {
  uint64_t passes = 0;                         // completed, or ended by damage
  absl::Time ended_at = absl::InfinitePast();  // the last of them; for display
  uint64_t events = 0;                         // looked at in it
  uint64_t bytes = 0;
  uint64_t log_entries = 0;    // beside them
  uint32_t hash = 0;           // HashKV at its end
  storage::Revision revision;  // of `hash`
  absl::Status damage;         // that ended it; OK: none, or the state has been replaced since
  bool running = false;        // another is under way
};

// Whether the member waits for another state: until then it votes, and does nothing else.
inline bool IsInQuarantine(const storage::StoreStatus& store, raft::NodeId member) {
  const std::vector<etcdserverpb::AlarmMember> alarms = store.Alarms();
  return std::any_of(alarms.begin(), alarms.end(), [member](const etcdserverpb::AlarmMember& alarm) {
    return alarm.memberid() == member.value() && alarm.alarm() == etcdserverpb::CORRUPT;
  });
}

struct IntegrityStatus {
  // The hash chain over everything applied, up to this index.
  raft::LogIndex applied_index;
  uint64_t state_hash = 0;
  // The highest index at which a majority of the voters was seen to agree with this member.
  raft::LogIndex agreed_index;
  // Not empty: why this member serves nothing until its state has been replaced.
  std::string quarantine;
  // How often this process has found its state to differ from the majority's.
  uint64_t differences = 0;
  // No majority agrees, or it cannot be found out: nobody takes writes.
  bool writes_stopped = false;
  // Voters whose state differs from that of the majority, this member being part of it.
  std::vector<raft::NodeId> diverged;
  // A snapshot on its way here; from = 0: none.
  raft::NodeId snapshot_from;
  uint64_t snapshot_received_bytes = 0;
  uint64_t snapshot_total_bytes = 0;
  ScanReport scan;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_INTEGRITY_STATUS_H_
