// The calls of the Lock and Election services that wait without a time limit. A member ends them when it
// stops. It also ends those with the metadata `hasleader` when it has lost the leader.
//
// Thread safety: the core loop's thread.
// Ownership:     WaitingCalls owns each call, and must be destroyed before the kernel.
#ifndef CAIRN_SERVER_API_ETCD_WAITING_CALLS_H_
#define CAIRN_SERVER_API_ETCD_WAITING_CALLS_H_

#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "proto/errors.h"
#include "server/api/etcd/door_context.h"
#include "server/core/kernel/leader_needs.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

class WaitingCalls;

// Returns the error with etcd's exact text, which clients compare.
absl::Status EtcdStatus(ClientError error);

class WaitingCall : public std::enable_shared_from_this<WaitingCall> {
 public:
  virtual ~WaitingCall() = default;
  WaitingCall(const WaitingCall&) = delete;
  WaitingCall& operator=(const WaitingCall&) = delete;

  // Stops waiting and fails the call. Later calls of End have no effect.
  virtual void End(const absl::Status& reason) = 0;

 protected:
  WaitingCall(WaitingCalls& calls, rpc::CallPtr call) : calls_(calls), call_(std::move(call)) {}

  DoorContext& door();
  Kernel& kernel() { return door().kernel(); }
  rpc::Call& call() { return *call_; }

  // Destroys this object in a later iteration of the loop, so that a watch's callback may call it.
  void Release();

  // Wraps a callback so that it does nothing once this object is destroyed.
  template <typename Callback>
  auto WhileAlive(Callback callback) {
    return [weak = weak_from_this(), callback = std::move(callback)](auto&&... arguments) mutable {
      if (const auto self = weak.lock()) callback(std::forward<decltype(arguments)>(arguments)...);
    };
  }

 private:
  friend class WaitingCalls;

  WaitingCalls& calls_;
  const rpc::CallPtr call_;
  std::unique_ptr<LeaderNeeds::Need> need_;
};

class WaitingCalls {
 public:
  explicit WaitingCalls(DoorContextPtr door);

  // Returns true and fails the call if this member cannot serve it.
  bool Refused(rpc::Call& call) const;
  void Add(std::shared_ptr<WaitingCall> waiting);
  // Ends all calls, and refuses new ones.
  void Stop();

 private:
  friend class WaitingCall;

  const DoorContextPtr door_;
  LeaderNeeds needs_;
  std::map<const WaitingCall*, std::shared_ptr<WaitingCall>> calls_;
  bool stopped_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_WAITING_CALLS_H_
