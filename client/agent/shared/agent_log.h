// The agent's log. Each line is written to the borrowed stream before the call returns.
//
// Thread safety: any thread.
#ifndef CAIRN_CLIENT_AGENT_SHARED_AGENT_LOG_H_
#define CAIRN_CLIENT_AGENT_SHARED_AGENT_LOG_H_

#include <mutex>
#include <ostream>

#include "absl/base/thread_annotations.h"
#include "absl/time/clock.h"
#include "common/log.h"

namespace cairn::agent {

class AgentLog final : public Logger {
 public:
  explicit AgentLog(std::ostream& out) : out_(out) {}
  bool Enabled(LogLevel) const override { return true; }

 private:
  void Write(LogLevel level, std::string_view message, std::span<const LogField> fields) override {
    const std::string line = FormatLogLine(LogFormat::kText, absl::Now(), level, message, fields) + '\n';
    const std::lock_guard lock(mutex_);
    out_ << line << std::flush;
  }

  std::mutex mutex_;
  std::ostream& out_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SHARED_AGENT_LOG_H_
