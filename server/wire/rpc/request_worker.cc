#include "server/wire/rpc/request_worker.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/post.hpp"

namespace cairn::rpc {

void RequestWorker::Run(size_t bytes, absl::AnyInvocable<absl::Status()> read,
                        absl::AnyInvocable<void(const absl::Status&)> done) {
  if (waiting_bytes_ + bytes > kMaxWaitingBytes) {
    return done(absl::ResourceExhaustedError(
        absl::StrCat("cairn: more than ", kMaxWaitingBytes >> 20,
                     " MiB of large requests wait to be read: try again shortly, or use another member")));
  }
  waiting_bytes_ += bytes;
  waiting_.push_back({bytes, std::move(done)});
  auto finish = lifetime_.Guard([this](const absl::Status& status) { FinishOldest(status); });
  thread_.Post([&loop = loop_, read = std::move(read), finish = std::move(finish)]() mutable {
    absl::Status status = read();
    boost::asio::post(loop,
                      [finish = std::move(finish), status = std::move(status)]() mutable { finish(status); });
  });
}

void RequestWorker::Stop() {
  thread_.Stop();
  lifetime_.End();
  waiting_.clear();
}

void RequestWorker::FinishOldest(const absl::Status& status) {
  Waiting oldest = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= oldest.bytes;
  oldest.done(status);
}

}  // namespace cairn::rpc
