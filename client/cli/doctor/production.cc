#include "client/cli/doctor/production.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/url.h"

namespace cairn::client {
namespace {

// People adapt the shipped alerts, so demand only those that tell of an outage or of a lost backup.
constexpr std::array kVitalAlerts = {"CairnClusterDown", "CairnMemberDown",    "CairnNoLeader",
                                     "CairnNoSpace",     "CairnBackupStopped", "CairnBackupCopyLate"};

using Lacks = std::vector<v1::Finding>;

Lacks Lack(const std::string& text, const std::string& next_step) {
  v1::Finding finding;
  finding.set_severity(v1::Finding::CRITICAL);
  finding.set_text(text);
  finding.set_next_step(next_step);
  return {finding};
}

Lacks LacksOfMembers(const ClusterFacts& facts) {
  std::set<std::string> hosts;
  for (const MemberFacts& each : facts.members) {
    if (!each.answers() || !each.member.votes() || each.member.peer_urls().empty()) continue;
    const server::Url url = server::ParseUrl(each.member.peer_urls(0)).value_or(server::Url());
    hosts.insert(url.IsLoopback() ? "localhost" : url.host);
  }
  if (hosts.size() >= 3) return {};
  return Lack(absl::StrCat("voters answer on ", hosts.size(), hosts.size() == 1 ? " host" : " hosts"),
              "run three or five members, each on its own machine");
}

Lacks LacksOfMetrics(const ClusterFacts& facts, const PrometheusFacts& prometheus) {
  std::vector<std::string> names, filtered;
  for (const MemberFacts& each : facts.members) {
    if (!prometheus.scraped_members.contains(each.member.id())) names.push_back(NameOf(each.member));
    if (!prometheus.members_with_own_metrics.contains(each.member.id()))
      filtered.push_back(NameOf(each.member));
  }
  if (names.empty() && filtered.empty()) return {};
  if (names.empty()) {
    return Lack("Prometheus drops the metrics cairn_* of " + absl::StrJoin(filtered, ", "),
                "keep them in the job's metric_relabel_configs, because many alerts need them");
  }
  return Lack(
      "Prometheus has no metrics of " + absl::StrJoin(names, ", "),
      "scrape each member in a job whose name contains cairn; Prometheus' page /targets shows its errors");
}

Lacks LacksOfAlerts(const PrometheusFacts& prometheus) {
  std::vector<std::string> names(kVitalAlerts.begin(), kVitalAlerts.end());
  std::erase_if(names, [&prometheus](const std::string& name) { return prometheus.alerts.contains(name); });
  if (!names.empty()) {
    return Lack("Prometheus does not evaluate " + absl::StrJoin(names, ", "),
                "list share/cairn/monitoring/alerts.yaml in its rule_files, and reload it");
  }
  if (!prometheus.alertmanagers.ok()) {
    return Lack(absl::StrCat("cannot ask Prometheus for its Alertmanagers: ",
                             prometheus.alertmanagers.status().message()),
                "let its /api/v1/alertmanagers through, or test an alert yourself and add --skip alerts");
  }
  if (*prometheus.alertmanagers > 0) return {};
  return Lack("Prometheus knows no Alertmanager, so its alerts reach nobody",
              "add alerting.alertmanagers to its settings");
}

// Members with the same lack share one finding.
Lacks LacksThatMembersSee(const ClusterFacts& facts, const std::string& step) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> names;  // by text and next step
  std::vector<std::string> silent;
  bool is_of_cluster = false;
  for (const MemberFacts& each : facts.members) {
    const v1::DiagnoseResponse diagnosis = each.diagnosis.value_or(v1::DiagnoseResponse());
    const auto found = std::find_if(diagnosis.production().begin(), diagnosis.production().end(),
                                    [&step](const v1::Finding& finding) { return finding.check() == step; });
    if (found == diagnosis.production().end()) {
      silent.push_back(NameOf(each.member));
      continue;
    }
    is_of_cluster = found->member_id() == 0;
    if (found->severity() != v1::Finding::OK)
      names[{found->text(), found->next_step()}].push_back(NameOf(each.member));
  }
  Lacks lacks;
  if (!silent.empty() && !is_of_cluster) {
    lacks = Lack("cannot be checked on " + absl::StrJoin(silent, ", "),
                 "each member must answer and run this version, and you need the grant cluster read");
  }
  for (const auto& [lack, who] : names) {
    const std::string place = is_of_cluster ? "" : absl::StrJoin(who, ", ") + ": ";
    lacks.push_back(Lack(place + lack.first, lack.second).front());
  }
  return lacks;
}

Lacks LacksOfSecretKeys(const ClusterFacts& facts) {
  Lacks lacks = LacksThatMembersSee(facts, "secret-key");
  std::set<std::set<uint64_t>> sets;
  for (const MemberFacts& each : facts.members) {
    if (each.diagnosis.has_value())
      sets.emplace(each.diagnosis->secret_keys().begin(), each.diagnosis->secret_keys().end());
  }
  if (!lacks.empty() || sets.size() < 2) return lacks;
  return Lack("the members have different keys", "give all members the same --secret-key-file");
}

Lacks LacksOfStep(const std::string& step, const ClusterFacts& facts,
                  const std::optional<absl::StatusOr<PrometheusFacts>>& prometheus) {
  if (step == "members") return LacksOfMembers(facts);
  if (step == "secret-key") return LacksOfSecretKeys(facts);
  if (step != "metrics" && step != "alerts") return LacksThatMembersSee(facts, step);
  if (!prometheus.has_value())
    return Lack("only Prometheus can tell",
                "add --prometheus URL, or --skip metrics,alerts with other monitoring");
  if (!prometheus->ok()) {
    return Lack(absl::StrCat("cannot ask Prometheus: ", prometheus->status().message()),
                "start it, or correct --prometheus; SSL_CERT_FILE can name a private authority");
  }
  return step == "metrics" ? LacksOfMetrics(facts, **prometheus) : LacksOfAlerts(**prometheus);
}

}  // namespace

std::vector<v1::Finding> JudgeProduction(const ClusterFacts& facts,
                                         const std::optional<absl::StatusOr<PrometheusFacts>>& prometheus,
                                         const std::vector<std::string>& skipped) {
  std::vector<v1::Finding> findings;
  for (const std::string step : kProductionSteps) {
    const bool is_skipped = std::ranges::find(skipped, step) != skipped.end();
    std::vector<v1::Finding> of_step = is_skipped ? Lacks() : LacksOfStep(step, facts, prometheus);
    if (of_step.empty()) of_step.emplace_back();
    if (is_skipped) {
      of_step.front().set_severity(v1::Finding::NOTE);
      of_step.front().set_text("not checked, because of --skip");
    }
    for (v1::Finding& finding : of_step) {
      finding.set_check(step);
      findings.push_back(std::move(finding));
    }
  }
  return findings;
}

}  // namespace cairn::client
