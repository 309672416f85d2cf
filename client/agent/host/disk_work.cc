#include "client/agent/host/disk_work.h"

#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "boost/asio/post.hpp"

namespace cairn::agent {

struct DiskWork::Shared {
  Shared(boost::asio::io_context& loop, Wakeup& wakeup) : io(&loop), ended(wakeup) {}

  // Returns nothing while a job runs.
  std::optional<absl::Status> Result() {
    const std::scoped_lock lock(mutex);
    return result;
  }

  void SetResult(std::optional<absl::Status> status) {
    const std::scoped_lock lock(mutex);
    result = std::move(status);
    if (io != nullptr && result.has_value()) boost::asio::post(*io, [&wakeup = ended] { wakeup.WakeAll(); });
  }

  std::mutex mutex;
  boost::asio::io_context* io ABSL_GUARDED_BY(mutex);  // null once the owner is gone
  Wakeup& ended;
  std::optional<absl::Status> result ABSL_GUARDED_BY(mutex) = absl::OkStatus();
};

DiskWork::DiskWork(boost::asio::io_context& io)
    : ended_(io.get_executor()), shared_(std::make_shared<Shared>(io, ended_)) {}

DiskWork::~DiskWork() {
  const std::scoped_lock lock(shared_->mutex);
  shared_->io = nullptr;
}

Async<absl::Status> DiskWork::Run(std::function<absl::Status()> job) {
  const absl::Status hangs = absl::DeadlineExceededError("the disk has not answered for 5 seconds");
  if (!shared_->Result().has_value()) co_return hangs;
  shared_->SetResult(std::nullopt);
  try {
    std::thread([shared = shared_, job = std::move(job)] { shared->SetResult(job()); }).detach();
  } catch (const std::system_error& error) {
    shared_->SetResult(absl::ResourceExhaustedError(error.what()));
  }
  const SteadyClock::time_point end = SteadyClock::now() + std::chrono::seconds(5);
  while (!shared_->Result().has_value() && SteadyClock::now() < end)
    co_await ended_.WaitAtMost(end - SteadyClock::now());
  co_return shared_->Result().value_or(hangs);
}

}  // namespace cairn::agent
