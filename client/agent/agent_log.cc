#include "client/agent/agent_log.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "client/terminal/json.h"

namespace cairn::agent {
namespace {

// A value that could be mistaken for something else is quoted, so that a line can be taken apart again.
std::string Quoted(const std::string& value) {
  const bool plain = !value.empty() && std::all_of(value.begin(), value.end(), [](unsigned char c) {
    return c > ' ' && c < 0x7f && c != '"' && c != '=' && c != '\\';
  });
  if (plain) return value;
  return client::Json(value).dump(-1, ' ', false, client::Json::error_handler_t::replace);
}

}  // namespace

void AgentLog::Write(std::string_view level, std::string_view message, LogFields fields) {
  std::string line = absl::FormatTime("%Y-%m-%d%ET%H:%M:%E6SZ ", absl::Now(), absl::UTCTimeZone());
  line.append(level).append(" ").append(message);
  for (const LogField& field : fields)
    line.append(" ").append(field.key).append("=").append(Quoted(field.value));
  line.push_back('\n');
  const std::lock_guard lock(mutex_);
  out_ << line << std::flush;
}

}  // namespace cairn::agent
