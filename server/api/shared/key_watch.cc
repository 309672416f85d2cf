#include "server/api/shared/key_watch.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::server {

KeyWatch::KeyWatch(Kernel& kernel, const Caller& caller, OnResponse on_response)
    : hub_(kernel.watches()), on_response_(std::move(on_response)), stream_(hub_.OpenStream(caller, this)) {}

KeyWatch::~KeyWatch() { hub_.CloseStream(stream_); }

void KeyWatch::Start(const std::string& key, const std::string& range_end, int64_t start_revision) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest* create = request.mutable_create_request();
  create->set_key(key);
  create->set_range_end(range_end);
  create->set_start_revision(start_revision);
  create->set_progress_notify(true);
  hub_.Handle(stream_, request);
}

void KeyWatch::Resume() {
  if (std::exchange(writable_, true)) return;
  hub_.OnWritable(stream_);
}

void KeyWatch::Send(WatchMessage message) {
  std::string bytes(message.head.view());
  if (message.tail != nullptr) bytes += *message.tail;
  etcdserverpb::WatchResponse response;
  CAIRN_CHECK(response.ParseFromString(bytes)) << "the hub sends WatchResponses";
  if (!on_response_(response)) writable_ = false;
}

void KeyWatch::OnOutOfService(const std::string& reason) {
  etcdserverpb::WatchResponse response;
  response.set_canceled(true);
  response.set_cancel_reason(reason);
  on_response_(response);
}

absl::Status StatusOfCanceled(const etcdserverpb::WatchResponse& response) {
  if (response.compact_revision() > 0) {
    return absl::OutOfRangeError(
        absl::StrCat("what changed since is no longer known: history before revision ",
                     response.compact_revision(), " was compacted"));
  }
  for (const ClientError refusal :
       {ClientError::kPermissionDenied, ClientError::kUserEmpty, ClientError::kAuthOldRevision,
        ClientError::kInvalidAuthToken, ClientError::kWatchLimit}) {
    const ErrorInfo& info = InfoOf(refusal);
    if (response.cancel_reason().ends_with(info.text))
      return {static_cast<absl::StatusCode>(info.code), std::string(info.text)};
  }
  return absl::UnavailableError(response.cancel_reason().empty() ? "the watch has ended"
                                                                 : response.cancel_reason());
}

}  // namespace cairn::server
