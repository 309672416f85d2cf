#include "client/cli/backup/log_call.h"

#include "grpc/support/time.h"

namespace cairn::client {

LogCall::LogCall(const Endpoint& endpoint, const std::string& token, const v1::FollowLogRequest& request) {
  AddToken(context_, token);
  stream_ = endpoint.admin().PrepareAsyncFollowLog(&context_, request, &queue_);
  stream_->StartCall(this);
}

LogCall::~LogCall() {
  context_.TryCancel();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

LogCall::Event LogCall::Wait(absl::Duration limit) {
  const gpr_timespec deadline = gpr_time_add(
      gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_micros(absl::ToInt64Microseconds(limit), GPR_TIMESPAN));
  for (;;) {
    if (step_ == Step::kIdle) {
      step_ = Step::kReading;
      stream_->Read(&message_, this);
    }
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return Event::kNothing;
    if (step_ == Step::kFinishing) return Event::kEnd;
    const bool has_message = ok && step_ == Step::kReading;
    step_ = ok ? Step::kIdle : Step::kFinishing;
    if (has_message) return Event::kMessage;
    if (!ok) stream_->Finish(&end_, this);
  }
}

}  // namespace cairn::client
