#include "server/api/etcd/observe_stream.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "common/check.h"
#include "proto/etcd/election.pb.h"
#include "proto/parse.h"
#include "server/api/etcd/lock_queue.h"
#include "server/api/shared/key_watch.h"
#include "server/api/shared/service_door.h"

namespace cairn::server {
namespace {

class ObservingCall final : public WaitingCall {
 public:
  ObservingCall(WaitingCalls& calls, rpc::CallPtr call) : WaitingCall(calls, std::move(call)) {}

  bool started() const { return !queue_.key().empty(); }

  void Start(const std::string& name) {
    queue_ = FirstInQueue(name);
    ReadLeader();
  }

  void Resume() {
    if (watch_ != nullptr) watch_->Resume();
  }

  void End(const absl::Status& reason) override {
    if (std::exchange(ended_, true)) return;
    Fail(call(), reason);
    Release();
  }

 private:
  void ReadLeader() {
    watch_.reset();
    if (ended_) return;
    kernel().Range(call().caller(), queue_,
                   WhileAlive([this](const storage::Result& result) { OnLeaderRead(result); }));
  }

  void OnLeaderRead(const storage::Result& result) {
    if (result.error != ClientError::kOk) return End(EtcdStatus(result.error));
    etcdserverpb::RangeResponse first;
    CAIRN_CHECK(first.ParseFromString(result.body));
    leader_key_.clear();
    if (!first.kvs().empty()) Announce(first.kvs(0), result.revision);
    watching_ = true;
    watch_ = std::make_unique<KeyWatch>(kernel(), call().caller(),
                                        [this](const etcdserverpb::WatchResponse& response) {
                                          OnWatchResponse(response);
                                          return call().writable();
                                        });
    watch_->Start(queue_.key(), queue_.range_end(), result.revision.value() + 1);
  }

  void OnWatchResponse(const etcdserverpb::WatchResponse& response) {
    if (!watching_) return;
    if (response.canceled()) {
      return response.compact_revision() > 0 ? ReadLeaderSoon() : End(StatusOfCanceled(response));
    }
    for (const mvccpb::Event& event : response.events()) {
      // The first key of an empty queue leads.
      if (!leader_key_.empty() && event.kv().key() != leader_key_) continue;
      if (event.type() == mvccpb::Event::DELETE) return ReadLeaderSoon();
      Announce(event.kv(), storage::Revision(event.kv().mod_revision()));
    }
  }

  // A watch must not be destroyed within its callback.
  void ReadLeaderSoon() {
    watching_ = false;
    kernel().loop().Post(WhileAlive([this] { ReadLeader(); }));
  }

  void Announce(const mvccpb::KeyValue& leader, storage::Revision revision) {
    leader_key_ = leader.key();
    if (std::exchange(announced_, leader.mod_revision()) == leader.mod_revision()) return;
    v3electionpb::LeaderResponse response;
    *response.mutable_kv() = leader;
    call().Send(std::string(door().Header(revision).view()) + response.SerializeAsString());
  }

  etcdserverpb::RangeRequest queue_;
  std::string leader_key_;  // empty without a leader
  int64_t announced_ = 0;   // the mod revision of the last message
  bool watching_ = false;
  bool ended_ = false;
  std::unique_ptr<KeyWatch> watch_;
};

class ObserveHandler final : public rpc::StreamHandler {
 public:
  ObserveHandler(std::shared_ptr<WaitingCalls> calls, rpc::CallPtr call) : calls_(std::move(calls)) {
    const auto observing = std::make_shared<ObservingCall>(*calls_, std::move(call));
    calls_->Add(observing);
    observing_ = observing;
  }

  void OnMessage(std::string_view message) override {
    const auto observing = observing_.lock();
    if (observing == nullptr) return;
    v3electionpb::LeaderRequest request;
    if (observing->started() || !ParseRequest(message, &request)) {
      return observing->End(absl::InternalError("Observe takes one v3electionpb.LeaderRequest"));
    }
    observing->Start(request.name());
  }

  void OnHalfClose() override {
    const auto observing = observing_.lock();
    if (observing == nullptr || observing->started()) return;
    observing->End(absl::InternalError("Observe takes one v3electionpb.LeaderRequest"));
  }

  void OnCancel(rpc::CancelReason /*reason*/) override {
    if (const auto observing = observing_.lock()) observing->End(absl::CancelledError());
  }

  void OnWritable() override {
    if (const auto observing = observing_.lock()) observing->Resume();
  }

 private:
  const std::shared_ptr<WaitingCalls> calls_;
  std::weak_ptr<ObservingCall> observing_;
};

}  // namespace

std::unique_ptr<rpc::StreamHandler> OpenObserveStream(std::shared_ptr<WaitingCalls> calls,
                                                      rpc::CallPtr call) {
  if (calls->Refused(*call)) return nullptr;
  return std::make_unique<ObserveHandler>(std::move(calls), std::move(call));
}

}  // namespace cairn::server
