#include "client/cli/doctor/doctor.h"

#include <algorithm>
#include <functional>

namespace cairn::client {

std::vector<v1::Finding> Examine(const ClusterFacts& facts) {
  std::vector<v1::Finding> findings = doctor::Examine({facts.view.members, facts.view.linearizable}, facts);
  findings.insert(findings.end(), facts.xds.begin(), facts.xds.end());
  for (const std::vector<v1::Finding>* named : {&facts.rejected_releases, &facts.orphaned_clients}) {
    if (named->empty()) continue;
    // These findings have names and reasons, which the members' own count lacks.
    std::erase_if(findings,
                  [named](const v1::Finding& finding) { return finding.check() == named->front().check(); });
    findings.insert(findings.end(), named->begin(), named->end());
  }
  for (const v1::Finding& step : facts.production) {
    if (step.severity() != v1::Finding::OK) findings.push_back(step);
  }
  std::ranges::stable_sort(findings, std::greater(), &v1::Finding::severity);
  return findings;
}

std::vector<std::string> InOrder(const ClusterFacts& facts, const std::vector<v1::Finding>& findings) {
  bool answers = false, diagnosed = false, integrity = false;
  for (const MemberFacts& member : facts.members) {
    answers |= member.answers();
    diagnosed |= member.diagnosis.has_value();
    integrity |= member.integrity.has_value() || member.hash.has_value();
  }
  std::vector<std::string> checks;
  if (answers) checks = {"quorum", "peer", "progress", "alarm", "version"};
  if (diagnosed) checks.insert(checks.end(), {"disk-sync", "disk-space", "quota", "clock"});
  if (integrity) checks.push_back("integrity");
  for (const v1::Finding& step : facts.production) checks.push_back(step.check());
  const auto leave_out = [&checks](const std::string& check) {
    checks.erase(std::remove(checks.begin(), checks.end(), check), checks.end());
  };
  if (!facts.KnowsAlarms(facts.view.linearizable)) leave_out("alarm");
  for (const v1::Finding& finding : findings) leave_out(finding.check());
  return checks;
}

}  // namespace cairn::client
