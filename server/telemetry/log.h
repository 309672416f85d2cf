// The log of a running member.
//
// Never blocks its caller: lines go through a bounded queue to a thread of its own. When the reader of the
//                log is slower than its writers the oldest lines are dropped, and a line says how many.
#ifndef CAIRN_SERVER_TELEMETRY_LOG_H_
#define CAIRN_SERVER_TELEMETRY_LOG_H_

#include <functional>
#include <memory>

#include "common/log.h"

namespace cairn::server {

struct LogOptions {
  LogLevel level = LogLevel::kInfo;
  LogFormat format = LogFormat::kText;
  size_t queue_lines = 4096;
  // Takes finished lines without their line feed, on the logger's thread. Unset: standard error.
  std::function<void(std::string_view line)> sink;
};

// The destructor writes out what waits.
std::unique_ptr<Logger> MakeLogger(LogOptions options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_LOG_H_
