// An old cluster migrates by a raise of the level, and not at start-up. Members stop at different indexes,
// and cannot know alone which entries are committed. The state hash is a chain, so all must change their
// rules at one index.
//
// A low level never prevents a start. A joining member, a crashed founder and a follower that has missed the
// raise all have one in a healthy cluster.
//
// Every cluster is founded at level 1. The raise is not a part of the first entry, because each founder
// builds that entry by itself, and two builds would write different ones.
#include "server/core/node/upgrade_tracker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

using storage::Level;
using storage::NumberOf;

std::string NameOrId(const UpgradeMember& member) {
  return member.name.empty() ? FormatId(member.id.value()) : member.name;
}

std::string DescribeBuild(const std::string& member, const Build& build) {
  return absl::StrCat("member ", member, " runs build ", build.version, ", which knows feature levels up to ",
                      NumberOf(build.newest_level));
}

// Returns "" if a member with `build` is accepted.
std::string WhyRefused(const Build& build, Level level, Level floor, const std::string& own_version) {
  if (build.newest_level >= std::max(level, floor)) return "";
  return level >= floor ? absl::StrCat("the cluster is at level ", NumberOf(level))
                        : absl::StrCat("build ", own_version, " needs level ", NumberOf(floor));
}

// `newest` is the build with the highest level in the cluster.
std::optional<UpgradeObstacle> ObstacleOf(const UpgradeMember& member, Level level, Level floor,
                                          const Build& newest) {
  const std::string name = NameOrId(member);
  const std::string install = absl::StrCat(level < floor ? "save a backup, then " : "", "install build ",
                                           newest.version, " on ", name, " and restart it");
  if (member.build.has_value()) {
    if (const std::string why = WhyRefused(*member.build, level, floor, newest.version); !why.empty())
      return UpgradeObstacle{
          member.id, absl::StrCat(DescribeBuild(name, *member.build), ", and is refused because ", why),
          install};
  }
  if (!member.started || newest.newest_level == level) return std::nullopt;
  if (!member.connected || !member.build.has_value()) {
    return UpgradeObstacle{
        member.id, absl::StrCat("member ", name, " is not connected"),
        absl::StrCat("start it with build ", newest.version, ", or run cairn member remove ", name)};
  }
  if (member.build->newest_level > level) return std::nullopt;
  return UpgradeObstacle{member.id, DescribeBuild(name, *member.build), install};
}

}  // namespace

UpgradeTracker::UpgradeTracker(const Options& options, const Loop& loop)
    : options_(options),
      loop_(loop),
      founding_level_(options.new_cluster ? options.build.newest_level : Level{}) {
  builds_[options.self] = {options.build, loop.Now()};
}

void UpgradeTracker::OnBuildSeen(raft::NodeId peer, const Build& build) {
  builds_[peer] = {build, loop_.Now() - build.running_for};
  founding_level_ = std::min(founding_level_, build.newest_level);
}

bool UpgradeTracker::Lacks(raft::NodeId peer, Level level) const {
  const auto seen = builds_.find(peer);
  return seen != builds_.end() && seen->second.build.newest_level < level;
}

std::optional<std::string> UpgradeTracker::OtherMajorityBuild(const std::vector<raft::NodeId>& voters) const {
  std::map<std::string, size_t> counts;
  for (const raft::NodeId voter : voters) {
    const auto seen = builds_.find(voter);
    if (seen == builds_.end()) continue;
    const std::string& version = seen->second.build.version;
    if (++counts[version] > voters.size() / 2 && version != options_.build.version) return version;
  }
  return std::nullopt;
}

ServedPorts UpgradeTracker::PortsOf(const std::vector<UpgradeMember>& members) const {
  ServedPorts ports;
  for (const UpgradeMember& member : members) {
    const auto seen = builds_.find(member.id);
    if (seen == builds_.end()) continue;
    ports.dns |= seen->second.build.ports.dns;
    ports.zookeeper |= seen->second.build.ports.zookeeper;
  }
  return ports;
}

UpgradeStatus UpgradeTracker::Describe(View view) const {
  const bool is_below_floor = view.directory_level < options_.floor && view.has_served;
  UpgradeStatus status = DescribeRise(std::move(view));
  if (!is_below_floor) return status;
  status.state = UpgradeStatus::State::kBlocked;
  status.next_level = status.level;
  status.rises_in = absl::ZeroDuration();
  const bool is_forbidden = options_.finish_after == absl::InfiniteDuration();
  status.obstacles.insert(
      status.obstacles.begin(),
      {raft::NodeId(),
       absl::StrCat(
           "build ", options_.build.version, " serves no clients below level ", NumberOf(options_.floor),
           is_forbidden ? ", and ends as soon as it leads" : ", and raises the level as soon as it leads"),
       absl::StrCat("go back to the previous build; or save a backup, ",
                    is_forbidden ? "remove finish-upgrades-after=never, " : "",
                    "and start a majority of the members with this one")});
  return status;
}

UpgradeStatus UpgradeTracker::DescribeRise(View view) const {
  UpgradeStatus status;
  status.level = status.next_level = view.level;
  status.members = std::move(view.members);

  const absl::Duration now = loop_.Now();
  const Build* newest = &options_.build;
  Level common = newest->newest_level;
  absl::Duration ready_since = differed_at_;
  for (UpgradeMember& member : status.members) {
    const auto seen = builds_.find(member.id);
    if (seen == builds_.end()) continue;
    const auto& [build, started_at] = seen->second;
    member.build = build;
    member.build->running_for = member.connected ? now - started_at : absl::ZeroDuration();
    if (build.newest_level > newest->newest_level) newest = &build;
    if (!member.started) continue;
    common = std::min(common, build.newest_level);
    ready_since = std::max(ready_since, started_at);
  }
  for (const UpgradeMember& member : status.members) {
    if (auto obstacle = ObstacleOf(member, view.level, options_.floor, *newest))
      status.obstacles.push_back(*std::move(obstacle));
  }
  if (newest->newest_level == view.level) return status;

  if (view.states_differ) {
    status.obstacles.push_back(
        {raft::NodeId(), "the states of the members differ",
         "run cairn doctor, and go back to the previous build if the difference returns"});
  }
  if (status.members.empty()) {
    status.obstacles.push_back(
        {raft::NodeId(), "the cluster is not founded yet", "start all initial members"});
  }
  if (view.directory_level > view.level) {
    status.state = UpgradeStatus::State::kRising;
    status.next_level = view.directory_level;
    status.obstacles.clear();
  } else if (!status.obstacles.empty()) {
    status.state = UpgradeStatus::State::kBlocked;
  } else if (options_.finish_after == absl::InfiniteDuration() || !view.holds.empty()) {
    status.state = UpgradeStatus::State::kManual;
    status.obstacles = std::move(view.holds);
    status.next_level = common;
  } else {
    status.state = UpgradeStatus::State::kWaiting;
    status.next_level = common;
    status.rises_in = std::max(ready_since + options_.finish_after - now, absl::ZeroDuration());
  }
  return status;
}

absl::StatusOr<std::optional<Level>> UpgradeTracker::DueLevel(View view) const {
  // A cluster that has never served has no build to go back to, even if its founders have restarted since.
  if (view.level < options_.floor && view.has_served && !options_.new_cluster &&
      options_.finish_after == absl::InfiniteDuration()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the cluster is at feature level ", NumberOf(view.level),
        ", and this build serves no clients below level ", NumberOf(options_.floor),
        ". finish-upgrades-after=never forbids the rise, after which older builds cannot return. Either "
        "start the members with the previous release and run cairn upgrade finish --backup FILE, or save "
        "a backup with their previous programs and remove that setting"));
  }
  const UpgradeStatus status = DescribeRise(std::move(view));
  const bool waiting = status.state == UpgradeStatus::State::kWaiting;
  Level level = options_.floor;
  if (waiting || status.state == UpgradeStatus::State::kManual) {
    const bool due = (waiting && status.rises_in == absl::ZeroDuration()) || loop_.Now() <= requested_until_;
    // A restored cluster has the clients of the old one, so a hold counts for it too.
    const Level founding = status.obstacles.empty() ? founding_level_ : Level{};
    level = std::max(level, due ? status.next_level : std::min(status.next_level, founding));
  }
  return level > status.level && status.state != UpgradeStatus::State::kRising ? std::optional(level)
                                                                               : std::nullopt;
}

absl::Status JudgeBuild(raft::NodeId member, const Build& build, Level level, Level floor,
                        const std::string& own_version) {
  const std::string why = WhyRefused(build, level, floor, own_version);
  if (why.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(DescribeBuild(FormatId(member.value()), build), ", and ",
                                                    why, level < floor ? ": save a backup, then " : ": ",
                                                    "start that member with build ", own_version,
                                                    " or a later one"));
}

}  // namespace cairn::server
