// Runs a job on a thread of its own, because a disk that hangs must not delay the host's heartbeat.
//
// Thread safety: the io_context's thread. One coroutine at a time calls Run().
// Lifetime:      stop the io_context before the destructor.
#ifndef CAIRN_CLIENT_AGENT_HOST_DISK_WORK_H_
#define CAIRN_CLIENT_AGENT_HOST_DISK_WORK_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "client/agent/shared/wakeup.h"

namespace cairn::agent {

class DiskWork {
 public:
  explicit DiskWork(boost::asio::io_context& io);
  // It does not wait for the job.
  ~DiskWork();

  // `job` must own all that it uses. DEADLINE_EXCEEDED: this job or the one before it hangs, and may still
  // end.
  Async<absl::Status> Run(std::function<absl::Status()> job);

 private:
  struct Shared;

  Wakeup ended_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_DISK_WORK_H_
