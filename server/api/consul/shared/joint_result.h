// Waits for several calls, and passes on their first error.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_JOINT_RESULT_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_JOINT_RESULT_H_

#include <cstddef>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace cairn::server {

class JointResult {
 public:
  // `done` runs when this object is destroyed and all calls have ended.
  explicit JointResult(absl::AnyInvocable<void(absl::Status)> done)
      : state_(std::make_shared<State>(std::move(done))) {}
  ~JointResult() { state_->End(absl::OkStatus()); }
  JointResult(const JointResult&) = delete;
  JointResult& operator=(const JointResult&) = delete;

  // Returns the function that ends one more call. Call it exactly once.
  auto Begin() {
    ++state_->running;
    return [state = state_](const absl::Status& status) { state->End(status); };
  }

 private:
  struct State {
    explicit State(absl::AnyInvocable<void(absl::Status)> when_done) : done(std::move(when_done)) {}
    void End(const absl::Status& ended) {
      status.Update(ended);
      if (--running == 0) done(status);
    }

    absl::AnyInvocable<void(absl::Status)> done;
    size_t running = 1;
    absl::Status status;
  };

  const std::shared_ptr<State> state_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_JOINT_RESULT_H_
