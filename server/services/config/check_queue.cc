#include "server/services/config/check_queue.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"

namespace cairn::server {

void CheckQueue::Run(Check check, Done done) {
  if (queue_.size() >= config_limits::kWaitingChecks) {
    return done(absl::ResourceExhaustedError(
        absl::StrCat("this member has ", config_limits::kWaitingChecks,
                     " publications and drafts to check already: ask again later, or use another member")));
  }
  queue_.push_back(std::make_shared<Pending>(Pending{std::move(check), std::move(done), {}}));
  if (!running_) Next();
}

void CheckQueue::Next() {
  if (queue_.empty()) return;
  running_ = true;
  const std::shared_ptr<Pending> next = queue_.front();
  loop_.Offload([next] { next->status = next->check(); }, lifetime_.Guard([this, next] {
    running_ = false;
    // Unless FailAll has emptied the queue.
    if (!queue_.empty() && queue_.front() == next) queue_.pop_front();
    Done done = std::move(next->done);
    Next();
    if (done) done(std::move(next->status));
  }));
}

void CheckQueue::FailAll(const absl::Status& why) {
  for (const std::shared_ptr<Pending>& pending : std::exchange(queue_, {})) {
    Done done = std::move(pending->done);
    pending->done = nullptr;
    done(why);
  }
}

}  // namespace cairn::server
