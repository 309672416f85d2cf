#include "client/cli/apply/counter.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace cairn::client::apply {
namespace {

constexpr std::chrono::milliseconds kBetweenDrawings{100};
constexpr std::chrono::milliseconds kBetweenNotes{3000};
// Several calls at once hide the round trips to a distant cluster.
constexpr size_t kThreads = 8;

}  // namespace

Counter::Counter(Session& session, const char* doing, const char* things)
    : session_(session),
      doing_(doing),
      things_(things),
      progress_(session.progress()),
      next_(std::chrono::steady_clock::now()) {
  if (session.progress() == nullptr) next_ += kBetweenNotes;
}

void Counter::Print(const std::function<void()>& print) {
  const std::lock_guard lock(mutex_);
  progress_.Clear();
  print();
}

void Counter::Show(size_t done, size_t total) {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (now < next_) return;
  const std::string text = absl::StrCat(doing_, ": ", done, " of ", total, " ", things_);
  const bool draws = session_.progress() != nullptr;
  draws ? progress_.Text(text) : session_.Note(text);
  next_ = now + (draws ? kBetweenDrawings : kBetweenNotes);
}

absl::Status Counter::InParallel(size_t total, const std::function<absl::Status(size_t)>& work) {
  std::atomic<size_t> next = 0, done = 0;
  const auto take_turns = [&] {
    for (size_t index = next++; index < total; index = next++, ++done) {
      absl::Status status = work(index);
      if (status.ok()) continue;
      next = total;
      return status;
    }
    return absl::OkStatus();
  };
  std::vector<std::future<absl::Status>> threads;
  while (threads.size() < std::min(total, kThreads))
    threads.push_back(std::async(std::launch::async, take_turns));
  absl::Status status;
  for (std::future<absl::Status>& thread : threads) {
    do {
      Show(done, total);
    } while (thread.wait_for(kBetweenDrawings) != std::future_status::ready);
    status.Update(thread.get());
  }
  return status;
}

}  // namespace cairn::client::apply
