#include "server/api/etcd/waiting_calls.h"

#include "common/absl_view.h"
#include "server/api/shared/service_door.h"
#include "server/loop/ports.h"

namespace cairn::server {

absl::Status EtcdStatus(ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  return {static_cast<absl::StatusCode>(info.code), ToAbsl(info.text)};
}

DoorContext& WaitingCall::door() { return *calls_.door_; }

void WaitingCall::Release() {
  kernel().loop().Post(WhileAlive([this] { calls_.calls_.erase(this); }));
}

WaitingCalls::WaitingCalls(DoorContextPtr door)
    : door_(std::move(door)), needs_(door_->kernel(), door_->options().election_timeout) {}

bool WaitingCalls::Refused(rpc::Call& call) const {
  if (!stopped_) return door_->RefusedStream(call, OnLearner::kRefused);
  Fail(call, EtcdStatus(ClientError::kStopped));
  return true;
}

void WaitingCalls::Add(std::shared_ptr<WaitingCall> waiting) {
  WaitingCall* const added = waiting.get();
  calls_.emplace(added, std::move(waiting));
  if (NeedsLeader(added->call())) {
    added->need_ = needs_.Add([added] { added->End(EtcdStatus(ClientError::kNoLeader)); });
  }
}

void WaitingCalls::Stop() {
  stopped_ = true;
  for (const auto& [address, waiting] : calls_) waiting->End(EtcdStatus(ClientError::kStopped));
}

}  // namespace cairn::server
