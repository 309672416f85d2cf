#include "server/api/admin/release_findings.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/message_text.h"

namespace cairn::server {

std::vector<v1::Finding> JudgeReleaseGuards(uint64_t member, const ConfigHealth& config) {
  std::vector<v1::Finding> findings;
  const auto warn = [&findings](const char* check, uint64_t about, const std::string& text,
                                const std::string& next_step) {
    v1::Finding& finding = findings.emplace_back();
    finding.set_severity(v1::Finding::WARNING);
    finding.set_check(check);
    finding.set_member_id(about);
    finding.set_text(text);
    finding.set_next_step(next_step);
  };
  if (config.lacks_prometheus) {
    warn("prometheus", member,
         "rollouts use metrics, but this member has no --prometheus-url, so they wait while it leads",
         "give all members the same --prometheus-url, and restart them one by one");
  }
  if (config.has_reviews_without_logins) {
    warn("protection", 0, "protections demand a review, but authentication is off, so only their bakes hold",
         "turn it on with cairn auth setup, or see cairn config protections");
  }
  for (const RecentEmergency& one : config.emergencies) {
    warn("protection", 0,
         absl::StrCat(
             one.author.empty() ? "somebody" : QuotedInMessage(one.author), " ", one.action, " ",
             one.name_space, " in an emergency at ",
             absl::FormatTime("%Y-%m-%d %H:%M:%S", absl::FromUnixMillis(one.time_ms), absl::UTCTimeZone()),
             " UTC: ", QuotedInMessage(one.reason)),
         "let a second person check that change. This warning ends a day after it");
  }
  return findings;
}

}  // namespace cairn::server
