#include "client/offline/plan.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/endpoint.h"
#include "client/offline/operator_input.h"
#include "client/offline/secret_keys_note.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Revisions of a new cluster go on from its time: so no client sees one twice, however often and in whatever
// order the backups of a cluster, and of those made of them, are restored. More a second than any can write.
constexpr int64_t kRevisionsPerSecond = 100'000;
const absl::Time kRevisionsBegan = absl::FromCivil(absl::CivilDay(2020, 1, 1), absl::UTCTimeZone());
const absl::Time kFirstRestore = absl::FromCivil(absl::CivilDay(2026, 1, 1), absl::UTCTimeZone());

int64_t LeastRevisionAt(absl::Time time) {
  return kRevisionsPerSecond * absl::ToInt64Seconds(time - kRevisionsBegan);
}

std::string FormatSecond(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

}  // namespace

void PlanArguments::AddTo(CLI::App& command, bool required) {
  command.add_option("--data-dir", data_dir, "The data directory to make: must not exist, or be empty")
      ->required(required);
  command.add_option("--name", name, "The name of the member that the directory is for")->required(required);
  command
      .add_option("--initial-cluster", initial_cluster,
                  "All members of the new cluster, NAME=PEER_URL, separated by commas")
      ->required(required);
  command.add_option("--initial-cluster-token", token, "As the new members will be started with")
      ->capture_default_str();
  command.add_option(
      "--restored-at", restored_at,
      "When, as 2027-01-31T12:00:00Z: now, unless several directories are made for one cluster. "
      "Tells it from other clusters of the same data");
  command
      .add_option("--bump-revision", bump_revision,
                  "How far above the old ones revisions go on: more than can have been written since, by any "
                  "cluster with this data. Otherwise they follow from the time")
      ->check(CLI::NonNegativeNumber);
  command.add_flag("--keep-watches", keep_watches,
                   "Do not cancel watches of the old cluster's clients: they would miss what was lost");
  command.add_flag("--without-auth", without_auth, "Drop all users and roles, and turn authentication off");
}

absl::StatusOr<storage::RestorePlan> PlanArguments::ToPlan() const {
  storage::RestorePlan plan;
  absl::Time time = absl::Now();
  if (!restored_at.empty()) {
    const absl::StatusOr<absl::Time> given = ParseOperatorTime("--restored-at", restored_at);
    if (!given.ok()) return given.status();
    time = *given;
  }
  if (time < kFirstRestore) {
    return absl::InvalidArgumentError(
        absl::StrCat("--restored-at: ", FormatSecond(time),
                     " is before there were clusters to restore: set the clock, or say what time it is"));
  }
  plan.name = name;
  plan.token = timeless ? token : absl::StrCat(token, " ", absl::ToUnixNanos(time));
  if (bump_revision.has_value()) {
    plan.revision_bump = *bump_revision;
  } else if (!timeless) {
    plan.least_revision = LeastRevisionAt(time);
  }
  plan.mark_compacted = !keep_watches;
  plan.keep_auth = !without_auth;
  const std::vector<std::string> parts = absl::StrSplit(initial_cluster, ',', absl::SkipEmpty());
  for (const std::string& part : parts) {
    const std::pair<std::string, std::string> member = absl::StrSplit(part, absl::MaxSplits('=', 1));
    // It is written into the state, where nobody corrects it: the members must be able to use it as it is.
    const absl::StatusOr<std::string> address = ParseEndpointPreferringTls(member.second);
    const std::string url = address.value_or("");
    if (member.first.empty() || !address.ok() || absl::StripSuffix(member.second, "/") != url) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--initial-cluster: '", part,
          "' is no member: write it like m1=http://10.0.0.1:2380, with http or https and the port"));
    }
    const auto known = std::find_if(plan.members.begin(), plan.members.end(),
                                    [&](const auto& other) { return other.name == member.first; });
    if (known != plan.members.end()) {
      known->peer_urls.push_back(url);
    } else {
      plan.members.push_back({member.first, {url}});
    }
  }
  const bool named = std::any_of(plan.members.begin(), plan.members.end(),
                                 [this](const auto& member) { return member.name == name; });
  if (!named) {
    return absl::InvalidArgumentError(
        absl::StrCat("--name: ", name, " is not in --initial-cluster, which must name all members"));
  }
  if (plan.members.size() > 1 && restored_at.empty() && !timeless) {
    return absl::InvalidArgumentError(
        absl::StrCat("--restored-at: the directories of several members must agree on it: give each of them "
                     "--restored-at ",
                     FormatSecond(time)));
  }
  return plan;
}

void PrintRestored(Session& session, const PlanArguments& arguments, const std::string& source,
                   const storage::Restored& restored) {
  const std::string cluster = FormatId(restored.identity.cluster_id);
  const std::string member = FormatId(restored.identity.member_id.value());
  for (const std::string& warning : restored.warnings) session.Note(warning);
  const std::vector<std::string> secret_keys = NoteSecretKeys(session, restored.secret_keys);
  if (session.json()) {
    return session.PrintJson({{"data_dir", arguments.data_dir},
                              {"cluster_id", cluster},
                              {"member_id", member},
                              {"revision", restored.revision.value()},
                              {"keys", restored.keys},
                              {"secret_keys", secret_keys}});
  }
  session.out() << "made " << arguments.data_dir << " for member " << arguments.name << " (" << member
                << ") of the new cluster " << cluster << ": " << restored.keys << " keys at revision "
                << restored.revision.value() << "\n"
                << "Consul's clients must register again if they registered after this data without an "
                   "agent: most do that "
                   "only when they start.\n\n";
  if (arguments.ToPlan()->members.size() > 1) {
    session.out() << "Make the directories of the other members in the same way, from " << source
                  << ", each with its --name"
                  << (arguments.restored_at.empty() ? "" : " and the same --restored-at")
                  << ", then start all of them with\n";
  } else {
    session.out() << "Start it with\n";
  }
  session.out() << "  --initial-cluster=" << arguments.initial_cluster
                << " --initial-cluster-token=" << arguments.token << '\n';
}

}  // namespace cairn::client
