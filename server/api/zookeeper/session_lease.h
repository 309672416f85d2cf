// Renews the lease of one connected session, and says whether the member may still talk to the client.
//
// A client disconnects after two thirds of its timeout in silence. The member falls silent one third after
// the last confirmed renewal began. A client of a cut-off member therefore disconnects before its session
// expires, and before a rival gets its locks.
//
// An event can be due while that third has passed. The member then renews the lease although the client has
// sent nothing, because the event makes the client wait longer. Such a session must still end one timeout
// after the client's last packet, so the member ends it itself: see Overstay().
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_SESSION_LEASE_H_
#define CAIRN_SERVER_API_ZOOKEEPER_SESSION_LEASE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"

namespace cairn::zookeeper {

class SessionLease {
 public:
  // The callbacks must not destroy the lease.
  struct Callbacks {
    std::function<void()> on_renewed;
    // `why` is empty if the session has expired, or if the client has been silent for the whole timeout.
    std::function<void(std::string_view why)> on_lost;
  };

  // The lease lasts until at least `confirmed` plus `timeout`.
  SessionLease(server::Kernel& kernel, const Caller& member, storage::LeaseId id, absl::Duration timeout,
               absl::Duration confirmed, Callbacks callbacks);

  storage::LeaseId id() const { return id_; }
  absl::Duration timeout() const { return timeout_; }

  // Every packet of the client is a heartbeat.
  void OnHeard();
  // After false, the lease later calls one of the callbacks.
  bool MaySend();
  // When the session should end, if the lease would last longer. `term` is that of the client's last packet.
  struct End {
    absl::Duration at;
    raft::Term term;
  };
  std::optional<End> Overstay() const;
  // No callback is called from here on. A callback may call this.
  void Stop() { lifetime_.End(); }

 private:
  // A renewal that no packet of the client has asked for, since its last packet.
  enum class Extension : uint8_t { kNone, kWanted, kConfirmed };

  absl::Duration Now() const { return kernel_.loop().Now(); }
  void RenewSoon();
  void Renew();
  void OnRenewal(absl::Duration began, const server::LeaseTime& answer);
  void CheckSilence();

  server::Kernel& kernel_;
  const Caller member_;
  const storage::LeaseId id_;
  const absl::Duration timeout_;
  const Callbacks callbacks_;
  absl::Duration confirmed_;  // when the last confirmed renewal began
  absl::Duration tried_;      // when the last renewal began
  absl::Duration heard_;
  raft::Term heard_in_;
  bool wants_renewal_ = false;
  Extension extension_ = Extension::kNone;
  bool renews_ = false;  // A renewal waits for its time or for its answer.
  std::unique_ptr<server::Timer> renewal_timer_;
  std::unique_ptr<server::Timer> silence_timer_;
  std::unique_ptr<server::Timer> give_up_timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_SESSION_LEASE_H_
