// Shows how far a long task is: in one line on a terminal, and otherwise in a note every few seconds.
//
// Thread safety: Show and Print from any thread.
// Lifetime:      borrows the session. The destructor wipes the line.
#ifndef CAIRN_CLIENT_CLI_APPLY_COUNTER_H_
#define CAIRN_CLIENT_CLI_APPLY_COUNTER_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "client/terminal/progress.h"
#include "client/terminal/session.h"

namespace cairn::client::apply {

class Counter {
 public:
  // `doing` is a text such as "reading the cluster".
  Counter(Session& session, const char* doing, const char* things = "namespaces");

  void Show(size_t done, size_t total);
  // Runs `print` alone, and without the line of progress.
  void Print(const std::function<void()>& print);

  // Calls `work` with each index below `total`, on several threads. Stops at the first error, and returns it.
  absl::Status InParallel(size_t total, const std::function<absl::Status(size_t)>& work);

 private:
  Session& session_;
  const char* const doing_;
  const char* const things_;
  std::mutex mutex_;
  Progress progress_ ABSL_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_COUNTER_H_
