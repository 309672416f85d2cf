#include <algorithm>
#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "client/cli/cluster/knock.h"
#include "client/cli/doctor/commands.h"
#include "client/cli/doctor/config_findings.h"
#include "client/cli/doctor/doctor.h"
#include "client/cli/doctor/production.h"
#include "client/cli/doctor/xds_findings.h"
#include "client/cli/upgrade/upgrade_view.h"
#include "client/error.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct DoctorArguments {
  bool hash = false;
  bool production = false;
  std::optional<std::string> prometheus;
  std::vector<std::string> skipped;
};

MemberFacts AskMember(const Session& session, const ClusterView& view, const v1::ClusterMember& member,
                      const std::string& endpoint) {
  MemberFacts facts;
  facts.member = member;
  facts.endpoint = endpoint;
  const std::unique_ptr<Client> client =
      endpoint.empty() ? nullptr : session.ClientOf(endpoint, Session::Absent::kTell);
  if (client == nullptr) {
    facts.answer = absl::UnavailableError("it has not said where it listens");
    return facts;
  }
  const absl::Time asked = absl::Now();
  const auto status = client->Status();
  facts.answer_took = absl::Now() - asked;
  facts.answer = status.status();
  if (!status.ok()) {
    if (IsNoConnection(status.status())) return facts;
    if (const auto sign = Knock(*client); sign.ok()) facts.sign_of_life = *sign;
    return facts;
  }
  facts.status = *status;
  const etcdserverpb::ResponseHeader& from = facts.status.header();
  const uint64_t cluster = view.header.cluster_id();
  if (from.cluster_id() != 0 && cluster != 0 && from.cluster_id() != cluster) {
    facts.of_another_cluster = true;
    facts.answer = absl::UnavailableError("a member of another cluster answers there");
    return facts;
  }
  // Two may have said the same address, such as localhost, or run on each other's data directory.
  if (from.member_id() != 0 && member.id() != 0 && from.member_id() != member.id()) {
    facts.answer = absl::UnavailableError("another member answers there");
    return facts;
  }
  const absl::Time diagnose = absl::Now();
  if (auto diagnosis = client->Diagnose(); diagnosis.ok()) {
    facts.clock_error = (absl::Now() - diagnose) / 2;
    facts.clock_offset =
        absl::FromUnixMillis(diagnosis->wall_clock_unix_ms()) - (diagnose + facts.clock_error);
    facts.diagnosis = *std::move(diagnosis);
  }
  if (auto integrity = client->GetIntegrity(); integrity.ok()) facts.integrity = *std::move(integrity);
  return facts;
}

using Targets = std::vector<std::pair<v1::ClusterMember, std::string>>;

Targets EndpointsGiven(Session& session) {
  Targets targets;
  for (const std::string& endpoint : session.endpoints()) {
    v1::ClusterMember member;
    member.set_name(endpoint);
    member.set_started(true);
    member.set_votes(true);
    targets.emplace_back(member, endpoint);
  }
  return targets;
}

// The members by the list. The endpoints that were named when nobody gives one, or none of a cluster that has
// not begun has said where it listens.
Targets WhomToAsk(Session& session, const ClusterView& view) {
  Targets targets;
  for (const v1::ClusterMember& member : view.members) {
    targets.emplace_back(member, EndpointOf(member).value_or(""));
  }
  const bool one_is_known =
      std::any_of(targets.begin(), targets.end(), [](const auto& target) { return !target.second.empty(); });
  return view.linearizable || one_is_known ? targets : EndpointsGiven(session);
}

// A member that has just started has not published its URLs yet, but it may answer at a given endpoint.
Targets WithGivenEndpoints(Targets targets, const std::shared_future<std::vector<MemberFacts>>& given) {
  if (std::ranges::none_of(targets, [](const auto& target) { return target.second.empty(); })) return targets;
  for (const MemberFacts& answer : given.get()) {
    for (auto& [member, endpoint] : targets) {
      if (endpoint.empty() && answer.answers() && answer.status.header().member_id() == member.id())
        endpoint = answer.endpoint;
    }
  }
  return targets;
}

std::vector<MemberFacts> AskAll(const Session& session, const ClusterView& view, const Targets& targets) {
  std::vector<std::future<MemberFacts>> asked;
  for (const auto& [member, endpoint] : targets) {
    asked.push_back(std::async(std::launch::async, [&, member = member, endpoint = endpoint] {
      return AskMember(session, view, member, endpoint);
    }));
  }
  std::vector<MemberFacts> answers;
  for (auto& answer : asked) answers.push_back(answer.get());
  return answers;
}

// Behind a published port or a port forward, a member answers only at the endpoint that was given.
void UseForwardedAnswers(const std::vector<MemberFacts>& given, std::vector<MemberFacts>* members) {
  for (MemberFacts& facts : *members) {
    if (facts.answers() || facts.sign_of_life.has_value() || facts.status.header().member_id() != 0) continue;
    for (MemberFacts answer : given) {
      if (!answer.answers() || answer.endpoint == facts.endpoint || facts.member.id() == 0 ||
          answer.status.header().member_id() != facts.member.id()) {
        continue;
      }
      answer.member = facts.member;
      answer.is_forwarded = true;
      facts = std::move(answer);
      break;
    }
  }
}

// An old cluster may run on beside the one that was made of it, whose list does not have its members.
std::vector<MemberFacts> FindStrangers(Session& session, const ClusterFacts& facts) {
  Targets targets = EndpointsGiven(session);
  std::erase_if(targets, [&](const auto& target) {
    return std::any_of(facts.members.begin(), facts.members.end(),
                       [&](const MemberFacts& member) { return member.endpoint == target.second; });
  });
  std::vector<MemberFacts> strangers = AskAll(session, facts.view, targets);
  std::erase_if(strangers, [](const MemberFacts& member) { return !member.of_another_cluster; });
  return strangers;
}

// Everybody's hash at the newest revision that all have.
void CompareHashes(Session& session, ClusterFacts* facts) {
  int64_t revision = 0;
  for (const MemberFacts& member : facts->members) {
    if (!member.answers()) continue;
    const int64_t has = member.status.header().revision();
    revision = revision == 0 ? has : std::min(revision, has);
  }
  for (MemberFacts& member : facts->members) {
    if (!member.answers()) continue;
    const auto hash = session.ClientOf(member.endpoint)->HashKv(revision);
    if (absl::IsPermissionDenied(hash.status()))
      return session.Note("the hashes were not compared: --hash needs the grant cluster operate");
    if (hash.ok()) member.hash = *hash;
  }
}

std::optional<v1::GetUpgradeResponse> AskAboutUpgrade(const Session& session, const ClusterFacts& facts) {
  std::set<std::string> endpoints;
  for (const MemberFacts& member : facts.members) {
    if (member.diagnosis.has_value()) endpoints.insert(member.endpoint);
  }
  std::optional<UpgradeView> view = FindUpgradeView(session, facts.view, endpoints);
  if (!view.has_value()) return std::nullopt;
  return std::move(view->upgrade);
}

// A second login would wait as long as the first, or count as another wrong password.
ClusterFacts GatherWithoutLogin(Session& session, const absl::Status& login) {
  const auto knock = [&](const Targets::value_type& target) {
    MemberFacts member;
    member.member = target.first;
    member.endpoint = target.second;
    member.answer = login;
    const std::unique_ptr<Client> client = session.ClientOf(member.endpoint, Session::Absent::kTell);
    if (client == nullptr) return member;
    if (const auto sign = Knock(*client); sign.ok()) {
      member.sign_of_life = *sign;
    } else {
      member.answer = sign.status();
    }
    return member;
  };
  std::vector<std::future<MemberFacts>> asked;
  for (const auto& target : EndpointsGiven(session))
    asked.push_back(std::async(std::launch::async, knock, target));
  ClusterFacts facts;
  facts.view.linearizable = false;
  for (auto& answer : asked) facts.members.push_back(answer.get());
  return facts;
}

ClusterFacts Gather(Session& session, const DoctorArguments& arguments) {
  ClusterFacts facts;
  Progress progress(session.progress());
  progress.Text("asking the cluster who its members are");
  if (const auto token = session.client().Token(); !token.ok())
    return GatherWithoutLogin(session, token.status());
  // Meanwhile the endpoints given, for when nobody says: asked only then, they would be waited for twice.
  const ClusterView unknown = {};
  const std::shared_future<std::vector<MemberFacts>> given =
      std::async(std::launch::async, [&] { return AskAll(session, unknown, EndpointsGiven(session)); });
  absl::StatusOr<ClusterView> view = ViewCluster(session);
  if (view.ok()) {
    facts.view = *std::move(view);
  } else {
    facts.view.linearizable = false;
  }
  progress.Text(facts.view.linearizable ? "asking each member"
                                        : "no answer through a quorum; asking each member");
  facts.members = view.ok()
                      ? AskAll(session, facts.view, WithGivenEndpoints(WhomToAsk(session, facts.view), given))
                      : given.get();
  UseForwardedAnswers(given.get(), &facts.members);
  facts.strangers = FindStrangers(session, facts);
  // Without a quorum nobody could tell.
  if (facts.view.linearizable) {
    auto alarms = session.client().Alarms();
    facts.alarms_told = alarms.ok();
    if (alarms.ok()) facts.alarms = *std::move(alarms);
    facts.upgrade = AskAboutUpgrade(session, facts);
    if (std::ranges::any_of(facts.members,
                            [](const MemberFacts& member) { return member.diagnosis.has_value(); }))
      facts.xds = AskAboutXds(session.client());
    const auto has_rejections = [](const MemberFacts& member) {
      return member.diagnosis.has_value() && member.diagnosis->rejecting_clients() > 0;
    };
    if (std::ranges::any_of(facts.members, has_rejections))
      facts.rejected_releases = AskAboutRejectedReleases(session.client());
    const auto has_orphans = [](const MemberFacts& member) {
      return member.diagnosis.has_value() && member.diagnosis->orphaned_clients() > 0;
    };
    if (std::ranges::any_of(facts.members, has_orphans))
      facts.orphaned_clients = AskAboutOrphanedClients(session.client());
  }
  const bool lacks_diagnosis = std::ranges::any_of(facts.members, [](const MemberFacts& member) {
    return member.answers() && !member.diagnosis.has_value();
  });
  if (lacks_diagnosis && absl::IsPermissionDenied(session.client().Diagnose().status()))
    session.Note(
        "disks, clocks and the members' own findings were not checked: that needs the grant cluster read");
  progress.Clear();  // The hashes take long, and their calls show the time.
  if (arguments.hash) CompareHashes(session, &facts);
  return facts;
}

std::string FormatMicros(int64_t us) { return FormatElapsed(absl::Microseconds(us)); }

std::string ClockCell(const MemberFacts& member) {
  const bool ahead = member.clock_offset >= absl::ZeroDuration();
  return absl::StrCat(ahead ? "+" : "-", FormatElapsed(ahead ? member.clock_offset : -member.clock_offset));
}

void PrintMembers(Session& session, const ClusterFacts& facts) {
  Table table({"MEMBER", "STATE", "ENDPOINT", ">ANSWERS IN", ">TERM", ">APPLIED", ">SYNC MEDIAN", ">WORST",
               ">CLOCK", ">DISK FREE", "VERSION"});
  for (const MemberFacts& member : facts.members) {
    std::vector<std::string> cells = {NameOf(member.member), facts.view.StateOf(member.member),
                                      member.endpoint.empty() ? "-" : member.endpoint};
    if (!member.answers()) {
      cells.insert(cells.end(), {member.sign_of_life.has_value() ? "no login" : "no answer", "-", "-", "-",
                                 "-", "-", "-", "-"});
    } else {
      cells.insert(cells.end(), {FormatElapsed(member.answer_took), absl::StrCat(member.status.raftterm()),
                                 absl::StrCat(member.status.raftappliedindex())});
      if (const auto& diagnosis = member.diagnosis; diagnosis.has_value()) {
        cells.insert(cells.end(),
                     {FormatMicros(diagnosis->sync_median_us()), FormatMicros(diagnosis->sync_worst_us()),
                      ClockCell(member), FormatBytes(static_cast<int64_t>(diagnosis->disk_free_bytes()))});
      } else {
        cells.insert(cells.end(), {"-", "-", "-", "-"});
      }
      cells.push_back(Printable(member.version()));
    }
    table.Add(std::move(cells));
  }
  table.Print(session.out());
}

std::string SeverityWord(v1::Finding::Severity severity) { return v1::Finding::Severity_Name(severity); }

void PrintReport(Session& session, const ClusterFacts& facts, const std::vector<v1::Finding>& findings) {
  PrintMembers(session, facts);
  session.out() << '\n';
  for (const v1::Finding& finding : findings) {
    std::string word = SeverityWord(finding.severity());
    word.resize(10, ' ');
    session.out() << word << finding.check() << ": " << Printable(finding.text()) << '\n';
    if (!finding.next_step().empty()) {
      session.out() << "          next: " << Printable(finding.next_step()) << '\n';
    }
  }
  const std::vector<std::string> fine = InOrder(facts, findings);
  if (!fine.empty()) session.out() << "OK        " << absl::StrJoin(fine, ", ") << '\n';
}

Json ConnectionsToJson(const v1::DiagnoseResponse& diagnosis) {
  Json connections = Json::object();
  for (const uint64_t id : diagnosis.connected()) connections[FormatId(id)] = true;
  for (const uint64_t id : diagnosis.not_connected()) connections[FormatId(id)] = false;
  return connections;
}

Json MemberFactsToJson(const MemberFacts& member) {
  Json json = {{"id", FormatId(member.member.id())},
               {"name", member.member.name()},
               {"endpoint", member.endpoint},
               {"answers", member.answers()}};
  if (!member.answers()) {
    json["error"] = std::string(member.answer.message());
    if (member.sign_of_life.has_value()) json["knows_leader"] = member.sign_of_life->knows_leader;
    return json;
  }
  json["version"] = member.version();
  json["took_ms"] = absl::ToDoubleMilliseconds(member.answer_took);
  json["status"] = ToJson(member.status);
  if (const auto& diagnosis = member.diagnosis; diagnosis.has_value()) {
    json["clock_offset_ms"] = absl::ToDoubleMilliseconds(member.clock_offset);
    json["clock_error_ms"] = absl::ToDoubleMilliseconds(member.clock_error);
    json["sync_median_us"] = diagnosis->sync_median_us();
    json["sync_worst_us"] = diagnosis->sync_worst_us();
    json["disk_free_bytes"] = diagnosis->disk_free_bytes();
    json["disk_used_bytes"] = diagnosis->disk_used_bytes();
    json["connections"] = ConnectionsToJson(*diagnosis);
  }
  if (const auto& integrity = member.integrity; integrity.has_value()) {
    json["integrity"] = {{"applied_index", integrity->applied_index()},
                         {"state_hash", FormatId(integrity->state_hash())},
                         {"agreed_index", integrity->agreed_index()},
                         {"quarantined", integrity->quarantined()},
                         {"scans_completed", integrity->scans_completed()},
                         {"last_scan_unix_s", integrity->last_scan_unix_s()},
                         {"scanned_events", integrity->scanned_events()},
                         {"scanned_bytes", integrity->scanned_bytes()},
                         {"scan_findings", integrity->findings()},
                         {"writes_stopped", integrity->writes_stopped()}};
  }
  if (member.hash.has_value()) json["hash"] = member.hash->hash();
  return json;
}

void PrintReportAsJson(Session& session, const ClusterFacts& facts,
                       const std::vector<v1::Finding>& findings) {
  Json members = Json::array();
  for (const MemberFacts& member : facts.members) members.push_back(MemberFactsToJson(member));
  Json list = Json::array();
  for (const v1::Finding& finding : findings) {
    Json json = {{"severity", absl::AsciiStrToLower(SeverityWord(finding.severity()))},
                 {"check", finding.check()}};
    if (finding.member_id() != 0) json["member"] = FormatId(finding.member_id());
    json["text"] = finding.text();
    if (!finding.next_step().empty()) json["next_step"] = finding.next_step();
    list.push_back(std::move(json));
  }
  const auto worst = findings.empty() ? v1::Finding::OK : findings.front().severity();
  session.PrintJson({{"worst", absl::AsciiStrToLower(SeverityWord(worst))},
                     {"findings", std::move(list)},
                     {"ok", InOrder(facts, findings)},
                     {"members", std::move(members)}});
}

int Doctor(Session& session, const DoctorArguments& arguments) {
  std::optional<absl::StatusOr<PrometheusFacts>> prometheus;
  if (arguments.prometheus.has_value()) {
    const absl::StatusOr<server::CheckUrl> url = server::ParseCheckUrl(*arguments.prometheus);
    // Do not quote the URL, because it can hold a password.
    if (!url.ok() || url->host.empty())
      return session.FailUsage(
          absl::InvalidArgumentError("--prometheus needs a URL such as http://10.0.0.5:9090"));
    prometheus = AskPrometheus(*url, session.client().options().timeout);
  }
  ClusterFacts facts = Gather(session, arguments);
  if (arguments.production) facts.production = JudgeProduction(facts, prometheus, arguments.skipped);
  const std::vector<v1::Finding> findings = Examine(facts);
  if (session.json()) {
    PrintReportAsJson(session, facts, findings);
  } else {
    PrintReport(session, facts, findings);
  }
  const bool critical = !findings.empty() && findings.front().severity() == v1::Finding::CRITICAL;
  return critical ? kExitFailed : kExitOk;
}

}  // namespace

void AddDoctorCommand(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* doctor = app.add_subcommand("doctor", "Examine the whole cluster and say what to do");
  doctor->footer(
      "Asks every member it can find, also when some are down: quorum, connections both ways, lag, latency "
      "of disk\nsyncs, room on disk, quota, alarms, integrity, clocks, versions. CLOCK is against this "
      "machine's. Ends with 1 when\nsomething is critical.\n\n"
      "Examples:\n"
      "  cairn doctor\n"
      "  cairn doctor --hash           also compares the hash of all data, which takes a while on a large "
      "store\n"
      "  cairn doctor --production --prometheus http://10.0.0.5:9090\n"
      "  cairn -o json doctor | jq .findings");
  doctor->add_flag("--hash", arguments->hash, "Also compare the hash of all data between the members");
  CLI::Option* production = doctor->add_flag(
      "--production", arguments->production,
      "Also fail for each missing step of docs/operation/production.md, such as TLS, alerts or a backup");
  doctor->add_option("--prometheus", arguments->prometheus, "The Prometheus to ask about metrics and alerts")
      ->type_name("URL")
      ->needs(production);
  doctor->add_option("--skip", arguments->skipped, "Steps that you have solved in another way")
      ->delimiter(',')
      ->check(CLI::IsMember(std::vector<std::string>(kProductionSteps.begin(), kProductionSteps.end())))
      ->needs(production);
  Runs(doctor, action, arguments, Doctor);
}

}  // namespace cairn::client
