#include "server/core/member_set/set_joiner.h"

#include <utility>

namespace cairn::server {
namespace {

constexpr absl::Duration kPauseWhileWaiting = absl::Milliseconds(250);
// A running member asks only after so long without a leader, and no more often.
constexpr absl::Duration kPauseWhileRunning = absl::Seconds(3);
constexpr absl::Duration kRepeatReportAfter = absl::Seconds(30);

}  // namespace

SetJoiner::SetJoiner(MemberSet set, Loop& loop, Host& host) : set_(std::move(set)), loop_(loop), host_(host) {
  AskLater(absl::ZeroDuration());
}

void SetJoiner::OnRemoved() {
  // A member that has just been removed must not undo that. One that learns it at its start is wanted again.
  Restart(has_known_leader_ ? SetStart::kRemoved : SetStart::kRejoin,
          "this member has been removed from the cluster");
}

bool SetJoiner::OnRefused(const std::string& reason) {
  if (host_.DescribeDirectory().answer.has_data()) return false;
  Restart(SetStart::kUsual, reason);
  return true;
}

void SetJoiner::AskLater(absl::Duration pause) {
  if (!is_restarting_) timer_ = loop_.After(pause, [this] { AskAll(); });
}

void SetJoiner::AskAll() {
  if (host_.TimeWithoutLeader().value_or(absl::InfiniteDuration()) < kPauseWhileRunning)
    return AskLater(kPauseWhileRunning);
  answers_.assign(NumbersToAsk(set_, answers_), absl::UnavailableError("no answer"));
  unanswered_ = answers_.size() - 1;
  if (unanswered_ == 0) return Decide();
  for (size_t number = 0; number < answers_.size(); ++number) {
    if (number == set_.own) continue;
    host_.AskMember(
        number, query_,
        [this, number, alive = std::weak_ptr<bool>(alive_)](absl::StatusOr<internal::SetAnswer> answer) {
          if (alive.expired() || is_restarting_) return;
          answers_[number] = std::move(answer);
          if (--unanswered_ == 0) Decide();
        });
  }
}

void SetJoiner::Decide() {
  const OwnDirectory own = host_.DescribeDirectory();
  answers_[set_.own] = own.answer;
  const SetStep step = NextSetStep(set_, own, answers_);
  query_.Clear();
  if (host_.TimeWithoutLeader().has_value()) return DecideWhileRunning(own, step);
  if (step.kind == SetStep::Kind::kFound || step.kind == SetStep::Kind::kJoin) {
    AskLater(kPauseWhileRunning);
    return host_.BeginAs(step);
  }
  if (step.kind == SetStep::Kind::kRequestPlace) {
    query_.mutable_join()->set_peer_url(set_.PeerUrlOf(set_.own).ToString());
    query_.mutable_join()->set_replaces(step.member_id);
  }
  Report(step);
  AskLater(kPauseWhileWaiting);
}

void SetJoiner::DecideWhileRunning(const OwnDirectory& own, const SetStep& step) {
  AskLater(kPauseWhileRunning);
  if (step.needs_operator) Report(step);
  if (step.kind == SetStep::Kind::kWait || (step.kind == SetStep::Kind::kFound && own.is_founder) ||
      (step.kind == SetStep::Kind::kJoin && step.member_id == own.answer.member_id())) {
    return;
  }
  own.answer.has_data() ? OnRemoved()
                        : Restart(SetStart::kUsual, "the set has no place for this member's id");
}

void SetJoiner::Report(const SetStep& step) {
  if (step.reason.empty() || (step.reason == reported_ && loop_.Now() - reported_at_ < kRepeatReportAfter))
    return;
  reported_ = step.reason;
  reported_at_ = loop_.Now();
  host_.ReportWait(step);
}

void SetJoiner::Restart(SetStart start, const std::string& reason) {
  if (std::exchange(is_restarting_, true)) return;
  timer_.reset();
  host_.Restart(start, reason);
}

}  // namespace cairn::server
