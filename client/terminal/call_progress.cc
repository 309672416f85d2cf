#include "client/terminal/call_progress.h"

#include "absl/strings/str_cat.h"

namespace cairn::client {
namespace {

constexpr std::chrono::seconds kQuietWait{1};
constexpr std::chrono::milliseconds kWaitTick{200};
// Calls that follow each other this closely, such as the pages of a list, are one wait. Polling is slower.
constexpr std::chrono::milliseconds kGapWithinWait{40};

}  // namespace

void CallProgress::OnCall(bool has_begun) {
  if (std::this_thread::get_id() != owner_) return;
  const std::lock_guard lock(mutex_);
  calls_ += has_begun ? 1 : -1;
  if (calls_ != (has_begun ? 1 : 0)) return;
  line_.Clear();
  is_waiting_ = has_begun && !Progress::IsShownOn(terminal_);
  if (!is_waiting_) {
    last_answer_ = Clock::now();
    return;
  }
  if (Clock::now() - last_answer_ > kGapWithinWait) waiting_since_ = Clock::now();
  DrawIfLate();
  if (!ticker_.joinable()) ticker_ = std::jthread([this](const std::stop_token& stop) { Tick(stop); });
  begun_.notify_one();
}

void CallProgress::Tick(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (begun_.wait(lock, stop, [this] { return is_waiting_; })) {
    DrawIfLate();
    begun_.wait_for(lock, stop, kWaitTick, [] { return false; });
  }
}

void CallProgress::DrawIfLate() {
  const Clock::duration waited = Clock::now() - waiting_since_;
  if (waited >= kQuietWait)
    line_.Text(absl::StrCat("waiting for the cluster: ", waited / std::chrono::seconds(1), " s"));
}

}  // namespace cairn::client
