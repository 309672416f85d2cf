#include "client/resuming_stream.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "client/backoff.h"
#include "proto/errors.h"

namespace cairn::client {
namespace {

absl::Status Cancelled() { return absl::CancelledError("the watch was cancelled"); }

absl::Duration SteadyNow() { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

StreamKeeper::StreamKeeper(Client& client, bool needs_leader)
    : client_(client), needs_leader_(needs_leader), silent_since_(SteadyNow()) {
  client_.endpoints().AddListener(&listener_);
}

StreamKeeper::~StreamKeeper() { client_.endpoints().RemoveListener(&listener_); }

void StreamKeeper::MoveTo(const Endpoint& first) {
  const std::lock_guard lock(mutex_);
  if (context_ == nullptr || serving_ == &first) return;
  is_returning_ = true;
  context_->TryCancel();
}

absl::Status StreamKeeper::Open(const std::function<void(const Endpoint&, grpc::ClientContext*)>& begin) {
  const CallScope waiting(client_.options());
  EndpointPool& endpoints = client_.endpoints();
  for (;;) {
    if (failures_ > 0 && failures_ % endpoints.size() == 0) {  // all have failed once more
      TellWhy();
      const size_t rounds = std::min<size_t>(failures_ / endpoints.size() - 1, 10);
      Pause(WithJitter(std::min(kFirstBackoff * (1 << rounds), kLongestBackoff)));
    }
    if (cancelled()) return Cancelled();
    const uint64_t returns = endpoints.returns();
    endpoint_ = &endpoints.current();
    const auto deadline =
        std::chrono::system_clock::now() + absl::ToChronoMicroseconds(client_.options().connect_timeout);
    const absl::StatusOr<bool> is_ready =
        endpoint_->Connect(deadline) ? LogIn() : absl::StatusOr<bool>(false);
    if (!is_ready.ok()) return is_ready.status();
    if (*is_ready) {
      auto context = std::make_unique<grpc::ClientContext>();
      AddToken(*context, token_);
      // A member cut off from its cluster ends the stream instead of keeping silent. But what such a member
      // has is better than nothing.
      without_leader_ = !needs_leader_ && leaderless_ && !informed_ && failures_ >= endpoints.size();
      if (!without_leader_) context->AddMetadata("hasleader", "true");
      grpc::ClientContext* const opening = context.get();
      {  // first, for `begin` may block, and Cancel ends that
        const std::lock_guard lock(mutex_);
        if (cancelled_) return Cancelled();
        if (endpoints.returns() != returns) continue;
        context_ = std::move(context);
        serving_ = endpoint_;
      }
      begin(*endpoint_, opening);
      return absl::OkStatus();
    }
    ++failures_;
    endpoints.MoveOnFrom(*endpoint_);
  }
}

absl::StatusOr<bool> StreamKeeper::LogIn() {
  const absl::StatusOr<std::string> token = client_.Token();
  if (token.ok()) {
    token_ = *token;
    return true;
  }
  const grpc::Status failure(static_cast<grpc::StatusCode>(token.status().code()),
                             std::string(token.status().message()));
  if (!GoesOnElsewhere(failure)) return token.status();
  refusal_ = token.status();
  return false;
}

absl::Status StreamKeeper::JudgeRefusal(const grpc::Status& end) {
  // A member ends a running stream with UNAVAILABLE when its login stops being valid.
  const bool was_running = end.error_code() == grpc::StatusCode::UNAVAILABLE;
  if ((client_.login().ForgetIfRefused(token_, end) || was_running) && ++new_logins_ <= kMaxNewLogins) {
    // A member that also refuses the new token may be behind its cluster.
    if (new_logins_ > 1) client_.endpoints().MoveOnFrom(*endpoint_);
    Pause(kFirstBackoff);
    return absl::OkStatus();
  }
  if (!was_running) return ToAbslStatus(end, false);
  return {RefusesLogin(end) ? absl::StatusCode::kUnauthenticated : absl::StatusCode::kPermissionDenied,
          end.error_message()};
}

absl::Status StreamKeeper::Judge(const grpc::Status& end) {
  {
    const std::lock_guard lock(mutex_);
    context_.reset();
    if (!silent_since_.has_value()) silent_since_ = SteadyNow();
    if (std::exchange(is_returning_, false) && !cancelled_) return absl::OkStatus();
  }
  if (cancelled()) return Cancelled();
  if (RefusesLogin(end) || RefusesRight(end)) return JudgeRefusal(end);
  ++failures_;
  refusal_ = ToAbslStatus(end, false);
  leaderless_ |= std::string_view(end.error_message()).starts_with(InfoOf(ClientError::kNoLeader).text);
  client_.endpoints().MoveOnFrom(*endpoint_);
  return GoesOnElsewhere(end) ? absl::OkStatus() : ToAbslStatus(end, false);
}

void StreamKeeper::Informed(absl::Duration age) {
  failures_ = 0;
  new_logins_ = 0;
  informed_ = true;
  const std::lock_guard lock(mutex_);
  silent_since_.reset();
  if (age > absl::ZeroDuration()) {
    silent_since_ = SteadyNow() - age;
  } else {
    told_.clear();
  }
}

void StreamKeeper::CancelStream() {
  const std::lock_guard lock(mutex_);
  if (context_ != nullptr) context_->TryCancel();
}

void StreamKeeper::Cancel() {
  const std::lock_guard lock(mutex_);
  cancelled_ = true;
  if (context_ != nullptr) context_->TryCancel();
  cancel_.notify_all();
}

absl::Duration StreamKeeper::silence() const {
  const std::lock_guard lock(mutex_);
  return silent_since_.has_value() ? SteadyNow() - *silent_since_ : absl::ZeroDuration();
}

bool StreamKeeper::cancelled() const {
  const std::lock_guard lock(mutex_);
  return cancelled_;
}

void StreamKeeper::Pause(absl::Duration time) {
  std::unique_lock lock(mutex_);
  cancel_.wait_for(lock, absl::ToChronoMicroseconds(time), [this] { return cancelled_; });
}

void StreamKeeper::TellWhy() {
  const absl::Status refusal = std::exchange(refusal_, absl::OkStatus());
  const auto& tell = client_.options().on_trouble;
  // After a stream that stood the first failure was its end: the next one may well stand.
  if (!tell || (informed_ && failures_ == client_.endpoints().size())) return;
  // What a member says tells more than that others are down.
  const absl::Status why = refusal.ok() ? client_.endpoints().NoConnection(client_.patience()) : refusal;
  std::string text(why.message());
  if (text != std::exchange(told_, text)) tell(why);
}

}  // namespace cairn::client
