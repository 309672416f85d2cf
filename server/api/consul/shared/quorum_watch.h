// Tells a waiting read when its member has been out of touch with the quorum for too long.
//
// Consul's clients watch a lock that they hold with a blocking read, and stop their work when it fails. The
// other members can give that lock to a rival 20 seconds after its last renewal, or 15 seconds after the cut
// if the holder renews at half of the shortest TTL. The limit is therefore a fixed time, and does not grow
// with the election timeout. It counts the age of the data, so it also covers a hung disk or a thin link.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_QUORUM_WATCH_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_QUORUM_WATCH_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "server/loop/ports.h"

namespace cairn::server {

// Consul holds a request this long while it has no leader (rpc_hold_timeout). An election at the default
// timeout is shorter.
inline constexpr absl::Duration kConsulMaxAge = absl::Seconds(7);

// UNAVAILABLE, for a read that needs a quorum.
absl::Status LostQuorumError();

class QuorumWatch {
 public:
  using Age = std::function<absl::Duration()>;  // Kernel::StateAgeBound

  // Calls `lost` at most once, and never from here. `lost` may destroy this object.
  QuorumWatch(Loop& loop, Age age, std::function<void()> lost);
  QuorumWatch(const QuorumWatch&) = delete;
  QuorumWatch& operator=(const QuorumWatch&) = delete;

 private:
  void Arm();

  Loop& loop_;
  const Age age_;
  std::function<void()> lost_;
  std::unique_ptr<Timer> timer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_QUORUM_WATCH_H_
