#include "client/watcher.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "proto/errors.h"

namespace cairn::client {
namespace {

absl::Status StatusOf(ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  return absl::Status(static_cast<absl::StatusCode>(info.code), std::string(info.text));
}

// A refusal's reason is a gRPC status as Go prints it: "rpc error: code = CODE desc = TEXT".
grpc::Status StatusOfReason(const std::string& reason) {
  constexpr std::string_view kBeforeText = " desc = ";
  const size_t at = reason.starts_with("rpc error: ") ? reason.find(kBeforeText) : std::string::npos;
  const std::string text = at == std::string::npos ? reason : reason.substr(at + kBeforeText.size());
  const ErrorInfo* info = FindErrorByText(text);
  if (info == nullptr) return {grpc::StatusCode::FAILED_PRECONDITION, reason};
  return {static_cast<grpc::StatusCode>(info->code), text};
}

}  // namespace

Watcher::Watcher(Client& client, const etcdserverpb::WatchCreateRequest& request, absl::Duration quiet)
    : request_(request), quiet_(quiet), keeper_(client, /*needs_leader=*/true) {
  request_.clear_watch_id();
  request_.clear_fragment();
}

Watcher::~Watcher() {
  Cancel();
  if (stream_ != nullptr) (void)Finish();
  queue_.Shutdown();
  Await();  // its end, for it is empty
}

absl::StatusOr<etcdserverpb::WatchResponse> Watcher::Next() {
  for (;;) {
    if (stream_ == nullptr) {
      const auto begin = [this](const Endpoint& endpoint, grpc::ClientContext* context) {
        Begin(endpoint, context);
      };
      if (absl::Status opened = keeper_.Open(begin); !opened.ok()) return opened;
    }
    etcdserverpb::WatchResponse response;
    if (!Read(&response)) {
      if (absl::Status end = keeper_.Judge(Finish()); !end.ok()) return end;
      continue;
    }
    if (response.canceled()) {
      absl::Status end = EndOf(response);
      if (end.ok()) continue;
      Cancel();
      return end;
    }
    keeper_.Informed(absl::ZeroDuration());
    if (response.created()) {
      // From here on a broken connection is mended from this revision, not from a later "now".
      if (request_.start_revision() == 0) request_.set_start_revision(response.header().revision() + 1);
      if (std::exchange(announced_, true)) continue;
    } else if (response.events().empty()) {
      request_.set_start_revision(std::max(request_.start_revision(), response.header().revision() + 1));
      if (!request_.progress_notify()) continue;
    } else {
      request_.set_start_revision(response.events().rbegin()->kv().mod_revision() + 1);
    }
    return response;
  }
}

void Watcher::Begin(const Endpoint& endpoint, grpc::ClientContext* context) {
  etcdserverpb::WatchRequest create;
  *create.mutable_create_request() = request_;
  stream_ = endpoint.watch().PrepareAsyncWatch(context, &queue_);
  stream_->StartCall(nullptr);
  Await();
  stream_->Write(create, nullptr);
  Await();
}

bool Watcher::Read(etcdserverpb::WatchResponse* response) {
  etcdserverpb::WatchRequest ask;
  ask.mutable_progress_request();
  // Operations under way; each is the tag of its own.
  bool reading = true;
  bool asking = false;
  bool received = false;
  stream_->Read(response, &reading);
  while (reading || asking) {
    void* done = nullptr;
    bool ok = false;
    const auto deadline = std::chrono::system_clock::now() + absl::ToChronoMicroseconds(quiet_);
    if (queue_.AsyncNext(&done, &ok, deadline) == grpc::CompletionQueue::TIMEOUT) {
      if (!std::exchange(asking, true)) stream_->Write(ask, &asking);
      continue;
    }
    *static_cast<bool*>(done) = false;
    if (done == &reading) received = ok;
  }
  return received;
}

grpc::Status Watcher::Finish() {
  grpc::Status end;
  stream_->Finish(&end, nullptr);
  Await();
  stream_.reset();  // before its context, which it lives in
  return end;
}

void Watcher::Await() {
  void* done = nullptr;
  bool ok = false;
  queue_.Next(&done, &ok);
}

absl::Status Watcher::EndOf(const etcdserverpb::WatchResponse& canceled) {
  if (canceled.compact_revision() > 0) {
    compact_revision_ = canceled.compact_revision();
    return StatusOf(ClientError::kCompacted);
  }
  if (canceled.cancel_reason().empty()) return StatusOf(ClientError::kWatchCanceled);
  const grpc::Status reason = StatusOfReason(canceled.cancel_reason());
  if (!RefusesLogin(reason) && !RefusesRight(reason)) return ToAbslStatus(reason, false);
  // The member keeps the stream open, but a new token needs a new stream.
  keeper_.CancelStream();
  (void)Finish();
  return keeper_.Judge(reason);
}

}  // namespace cairn::client
