// Looks at the data directory of a member that does not run: whether all of it is what was written, and how
// far it came.
//
// Thread safety: free functions; they block and may read everything. Nothing that counts is changed: the lock
// is taken, and leftovers of index checkpoints go as at a start.
#ifndef CAIRN_STORAGE_RECOVERY_VERIFY_H_
#define CAIRN_STORAGE_RECOVERY_VERIFY_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/internal/command.pb.h"
#include "raft/types.h"
#include "storage/disk/data_dir.h"
#include "storage/ports/level.h"
#include "storage/ports/types.h"

namespace cairn::storage {

// What is being read ("log", "tables", "events", "index"), and so many of its records; `total` 0: not known.
using VerifyProgress = std::function<void(std::string_view part, uint64_t done, uint64_t total)>;

struct Finding {
  std::string part;  // as in VerifyProgress, or "identity", "state"
  std::string what;  // with the place
  // False: the member starts and repairs it by itself (an index checkpoint is only a shortcut).
  bool fatal = true;
};

struct VerifyReport {
  Identity identity;
  std::vector<Finding> findings;  // of each part the first kMaxFindings
  uint64_t suppressed = 0;        // findings beyond them
  uint64_t log_entries = 0;
  // Of them those that are committed and not in the state on the disk yet, so that `events`, `keys` and
  // `leases` lack what they did: the next start applies them.
  uint64_t unapplied_entries = 0;
  uint64_t events = 0;
  uint64_t keys = 0;
  uint64_t leases = 0;
  uint64_t checkpoints = 0;
  Level level = Level::kFirstRelease;  // that a build must know to open the directory

  bool good() const {
    for (const Finding& finding : findings) {
      if (finding.fatal) return false;
    }
    return true;
  }
};
inline constexpr uint64_t kMaxFindings = 20;

// The error is of the looking itself: no member's directory, in use, written by a newer version, or since a
// power cut with a torn end that the next start cuts off.
absl::StatusOr<VerifyReport> VerifyDataDir(const std::string& path, const VerifyProgress& progress);

// How far a member came: what is compared when a quorum was lost.
struct Survey {
  Identity identity;
  absl::Status refused;  // DataDir::CheckOutdated: not OK when cairnd does not start from it any more
  std::string log_loss;  // Not empty: the log has lost data, and the fields below describe what is left.
  raft::HardState hard_state;  // term, vote, commit as it last wrote them
  raft::LogIndex first_index;
  raft::LogIndex last_index;
  raft::Term last_term;          // of the entry at last_index
  raft::LogIndex applied_index;  // of what is on the disk: the log goes on from there at a start
  raft::Term applied_term;
  uint64_t state_hash = 0;  // at applied_index
  Revision revision;
  uint64_t cluster_id = 0;
  raft::Configuration configuration;            // the newest, of state and log
  std::vector<internal::MemberRecord> members;  // by id; removed ones too
};
// An error where no new cluster could be made of it as it is.
absl::StatusOr<Survey> SurveyDataDir(const std::string& path);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_VERIFY_H_
