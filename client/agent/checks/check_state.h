// What a check's results amount to: its state changes when enough of them in a row say so.
//
// Thread safety: none; a plain value.
#ifndef CAIRN_CLIENT_AGENT_CHECKS_CHECK_STATE_H_
#define CAIRN_CLIENT_AGENT_CHECKS_CHECK_STATE_H_

#include <cstdint>
#include <string>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

struct CheckResult {
  enum class Outcome : uint8_t { kPassing, kWarning, kFailing };
  Outcome outcome = Outcome::kFailing;
  std::string text;  // for a person; one line
};

class CheckState {
 public:
  CheckState(int passing_after, int failing_after, int warning_after = 0)
      : passing_after_(passing_after), failing_after_(failing_after), warning_after_(warning_after) {}

  // True: the state is another now.
  bool Record(CheckResult::Outcome outcome) {
    const bool failing = outcome == CheckResult::Outcome::kFailing;
    in_a_row_ = failing == last_failed_ ? in_a_row_ + 1 : 1;
    last_failed_ = failing;
    if (in_a_row_ < (failing ? failing_after_ : passing_after_)) {
      if (!failing || in_a_row_ != warning_after_ || state_ != v1::INSTANCE_STATE_PASSING) return false;
      outcome = CheckResult::Outcome::kWarning;
    }
    const v1::InstanceState before = state_;
    switch (outcome) {
      case CheckResult::Outcome::kPassing:
        state_ = v1::INSTANCE_STATE_PASSING;
        break;
      case CheckResult::Outcome::kWarning:
        state_ = v1::INSTANCE_STATE_WARNING;
        break;
      case CheckResult::Outcome::kFailing:
        state_ = v1::INSTANCE_STATE_CRITICAL;
        break;
    }
    return state_ != before;
  }

  // STARTING until enough results agree for the first time.
  v1::InstanceState state() const { return state_; }

 private:
  int passing_after_;
  int failing_after_;
  int warning_after_;
  int in_a_row_ = 0;
  bool last_failed_ = false;
  v1::InstanceState state_ = v1::INSTANCE_STATE_STARTING;
};

// Which of two states counts when an instance has both: critical, then starting, warning, passing.
inline v1::InstanceState Worse(v1::InstanceState a, v1::InstanceState b) {
  const auto rank = [](v1::InstanceState state) {
    switch (state) {
      case v1::INSTANCE_STATE_CRITICAL:
        return 3;
      case v1::INSTANCE_STATE_STARTING:
        return 2;
      case v1::INSTANCE_STATE_WARNING:
        return 1;
      default:
        return 0;
    }
  };
  return rank(a) >= rank(b) ? a : b;
}

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CHECKS_CHECK_STATE_H_
