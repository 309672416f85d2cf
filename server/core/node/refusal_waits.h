// Holds a call that this member's state refuses, until the member has caught up. It may not have applied a
// right, a deletion or a disarm that another member has already answered.
//
// A call waits for one linearizable barrier. The member's own state decides if it reaches no quorum for an
// election timeout. A quorum gets three, to elect a leader. A member that knows that it is behind, and
// applies nothing for an election timeout, gives an error that clients repeat.
#ifndef CAIRN_SERVER_CORE_NODE_REFUSAL_WAITS_H_
#define CAIRN_SERVER_CORE_NODE_REFUSAL_WAITS_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/container/flat_hash_map.h"
#include "server/core/node/leadership.h"
#include "server/core/node/reads.h"

namespace cairn::server {

class RefusalWaits : NodePart {
 public:
  enum class Kind : uint8_t {
    kCall,          // anything but a write
    kRefusedWrite,  // The caller's later writes must wait behind it.
    kLaterWrite,    // It needs no barrier of its own.
  };

  // The memory of all waiting calls. Callers without a login get half of it.
  static constexpr size_t kMaxBytes = 32 << 20;
  static constexpr size_t kBytesPerCall = 16 << 10;

  RefusalWaits(NodeContext& context, const Peers& peers, const Leadership& leadership, Reads& reads)
      : NodePart(context), peers_(peers), leadership_(leadership), reads_(reads) {}

  bool HasWritesOf(const Caller& caller) const {
    return !writers_.empty() && writers_.contains(caller.usage());
  }
  // Calls `then` as MemberKernel::CatchUp() does. `bytes` is the size of the request.
  void Add(const Caller& caller, Kind kind, size_t bytes, Kernel::ErrorDone then);
  // `progress` changes while the member applies entries or receives a snapshot.
  void Tick(absl::Duration now, uint64_t progress);

 private:
  struct Wait {
    const Usage* caller;
    Kind kind;
    size_t bytes;
    absl::Duration since;
    Holding holding;
    Kernel::ErrorDone then;
  };
  struct Writer {
    uint64_t barrier = 0;  // of its last write
    size_t writes = 0;
  };
  using Waits = std::multimap<uint64_t, Wait>;  // by the number of the barrier, and then by arrival

  // True if no leader will confirm a barrier that has `waited` so long.
  bool LacksLeader(absl::Duration waited) const;
  // Returns the time by which waits are measured. A pause of the process counts as two heartbeats at most.
  absl::Duration ClockAt(absl::Duration now) const;
  void End(Waits::iterator wait, ClientError error);

  const Peers& peers_;
  const Leadership& leadership_;
  Reads& reads_;
  Waits waits_;
  absl::flat_hash_map<const Usage*, Writer> writers_;
  size_t bytes_ = 0;
  uint64_t barriers_ = 0;
  uint64_t progress_ = 0;
  absl::Duration progress_at_;
  absl::Duration ticked_at_ = loop_.Now();
  absl::Duration clock_;  // at the last tick
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_REFUSAL_WAITS_H_
