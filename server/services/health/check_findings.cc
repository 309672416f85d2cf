#include "server/services/health/check_findings.h"

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

// The alert CairnChecksBehind has the same threshold. A start with many checks stays below it.
constexpr absl::Duration kFarBehind = absl::Seconds(5);

const char* RemedyFor(Shortage shortage) {
  switch (shortage) {
    case Shortage::kDescriptors:
      return "raise its limit on open files (LimitNOFILE, ulimit -n), or shorten the checks' timeouts";
    case Shortage::kMemory:
      return "too many checks wait for an answer: shorten their timeouts, or remove dead instances";
    case Shortage::kNameLookups:
      return "its name servers are too slow: repair them, or register addresses instead of names";
    case Shortage::kPorts:
      return "it has no free local port: widen net.ipv4.ip_local_port_range, or lengthen the checks' "
             "intervals";
    case Shortage::kProcessor:
      break;
  }
  return "give it more CPU, or lengthen the checks' intervals. `cairn plan --checked` estimates their cost";
}

}  // namespace

void AddCheckFindings(const std::string& member_name, raft::NodeId member, const HealthCheckStats& stats,
                      v1::DiagnoseResponse* out) {
  const auto warn = [&](const char* check, const std::string& text, const char* next_step) {
    v1::Finding& finding = *out->add_findings();
    finding.set_severity(v1::Finding::WARNING);
    finding.set_check(check);
    finding.set_member_id(member.value());
    finding.set_text(absl::StrCat(member_name, text));
    finding.set_next_step(next_step);
  };
  if (stats.handed_over > 0) {
    warn("reach",
         absl::StrCat(" cannot reach instances that other members reach, so those run ", stats.handed_over,
                      " of its checks"),
         "compare its routes, firewall rules and name servers with those of the other members");
  }
  if (stats.behind.time > kFarBehind) {
    warn("checks",
         absl::StrCat(" starts some of its ", stats.checks, " health checks up to ",
                      absl::ToInt64Seconds(stats.behind.time),
                      " s late, so dead instances stay listed longer"),
         RemedyFor(stats.behind.shortage));
  }
}

}  // namespace cairn::server
