// Which survivor of a lost quorum to go on from, and what that may cost: plain values in, plain words out.
//
// Thread safety: free functions over values.
#ifndef CAIRN_CLIENT_OFFLINE_RECOVERY_H_
#define CAIRN_CLIENT_OFFLINE_RECOVERY_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/recovery/verify.h"

namespace cairn::client {

struct Survivor {
  std::string directory;
  storage::Survey survey;
};

// Its name in the table of members, or its id.
std::string NameOf(const Survivor& survivor);

// What to know before a recovery from an observer. Returns nothing for another member.
std::optional<std::string> WarningOfObserver(const Survivor& survivor);
// Says which writes may be missing. Returns nothing if its log is whole.
std::optional<std::string> WarningOfLostLog(const Survivor& survivor);

struct Advice {
  // The newest log: highest term of the last entry, then highest index (Raft §5.4.1). With a quorum, of those
  // that cairnd starts from.
  size_t recommended = 0;
  bool quorum = false;  // these are a majority: the cluster needs no recovery, they need to be started
  std::vector<std::string> statements;  // what is lost, what is kept, for a person
};

// FAILED_PRECONDITION when the directories do not belong together: of several clusters, twice of one member,
// or with data that differs where it must be equal.
absl::StatusOr<Advice> Advise(const std::vector<Survivor>& survivors);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_RECOVERY_H_
