#include "server/api/etcd/watch_service.h"

#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "proto/errors.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/parse.h"
#include "server/api/shared/service_door.h"
#include "server/core/kernel/leader_needs.h"
#include "server/core/watch/watch_hub.h"

namespace cairn::server {
namespace {

constexpr std::string_view kWatchPath = "/etcdserverpb.Watch/Watch";

class Stream;

}  // namespace

// The streams under way, in order of opening.
class WatchStreams : public std::enable_shared_from_this<WatchStreams> {
 public:
  explicit WatchStreams(DoorContextPtr door)
      : door_(std::move(door)), needs_(door_->kernel(), door_->options().election_timeout) {}

  std::unique_ptr<rpc::StreamHandler> Open(rpc::CallPtr call);
  void Remove(WatchStreamId id) { streams_.erase(id); }
  void End();

  LeaderNeeds& needs() { return needs_; }
  // For parsing; one for all streams.
  etcdserverpb::WatchRequest& request() { return request_; }

 private:
  const DoorContextPtr door_;
  etcdserverpb::WatchRequest request_;
  absl::btree_map<WatchStreamId, Stream*> streams_;
  LeaderNeeds needs_;
  bool ended_ = false;
};

namespace {

class Stream final : public rpc::StreamHandler, public WatchSink {
 public:
  Stream(std::shared_ptr<WatchStreams> streams, WatchHub& hub, rpc::CallPtr call)
      : streams_(std::move(streams)), hub_(hub), call_(std::move(call)) {
    id_ = hub_.OpenStream(call_->caller(), this);
    if (NeedsLeader(*call_)) need_ = streams_->needs().Add([this] { End(ClientError::kNoLeader); });
  }
  ~Stream() override { Close(); }

  WatchStreamId id() const { return id_; }

  void OnMessage(std::string_view message) override {
    if (closed_) return;
    etcdserverpb::WatchRequest& request = streams_->request();
    if (!ParseRequest(message, &request)) {
      return End(GrpcCode::kInternal, "the message is no etcdserverpb.WatchRequest");
    }
    hub_.Handle(id_, request);
    if (!call_->writable() && !reading_paused_) {
      reading_paused_ = true;
      call_->PauseReading();
    }
  }

  // Clients that have said all they want go on listening.
  void OnHalfClose() override {}

  // May come from within Send, when the client leaves too much unread: then the hub is busy with this very
  // stream, and the destructor closes it.
  void OnCancel(rpc::CancelReason) override {
    if (!sending_) Close();
  }

  void OnWritable() override {
    if (closed_) return;
    if (std::exchange(reading_paused_, false)) call_->ResumeReading();
    hub_.OnWritable(id_);
  }

  void Send(WatchMessage message) override {
    sending_ = true;
    call_->Send(message.head.view(), {&message.tail, message.tail == nullptr ? size_t{0} : size_t{1}});
    sending_ = false;
  }

  bool writable() const override { return call_->writable(); }

  void OnOutOfService(const std::string& reason) override { End(GrpcCode::kUnavailable, reason); }

  void End(ClientError error) { End(InfoOf(error).code, InfoOf(error).text); }
  void End(GrpcCode code, std::string_view text) {
    Close();
    call_->Finish(code, text);
  }

 private:
  void Close() {
    if (std::exchange(closed_, true)) return;
    need_.reset();
    hub_.CloseStream(id_);
    streams_->Remove(id_);
  }

  const std::shared_ptr<WatchStreams> streams_;
  WatchHub& hub_;
  const rpc::CallPtr call_;
  WatchStreamId id_ = 0;
  std::unique_ptr<LeaderNeeds::Need> need_;
  bool reading_paused_ = false;
  bool sending_ = false;
  bool closed_ = false;
};

}  // namespace

std::unique_ptr<rpc::StreamHandler> WatchStreams::Open(rpc::CallPtr call) {
  if (ended_) {
    const ErrorInfo& error = InfoOf(ClientError::kStopped);
    call->Finish(error.code, error.text);
    return nullptr;
  }
  // Also on a learner, which etcd refuses: its events are as good as any member's.
  if (door_->RefusedStream(*call, OnLearner::kServed)) return nullptr;
  WatchHub& hub = door_->kernel().watches();
  auto stream = std::make_unique<Stream>(shared_from_this(), hub, std::move(call));
  streams_.emplace(stream->id(), stream.get());
  return stream;
}

void WatchStreams::End() {
  ended_ = true;
  while (!streams_.empty()) streams_.begin()->second->End(ClientError::kStopped);  // takes itself out
}

WatchService::WatchService(rpc::Server& server, const DoorContextPtr& door)
    : streams_(std::make_shared<WatchStreams>(door)) {
  // etcd keeps a watch stream open and refuses each watch, and its clients then log in again.
  server.AddStream(kWatchPath, {Rule::kByRequest, kGuardsOwnReads | kOutlivesBadToken},
                   [streams = streams_](rpc::CallPtr call) { return streams->Open(std::move(call)); });
}

WatchService::~WatchService() = default;

void WatchService::EndStreams() { streams_->End(); }

}  // namespace cairn::server
