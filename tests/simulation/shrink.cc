#include "tests/simulation/shrink.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/simulation/deaths.h"

namespace cairn::sim {
namespace {

class Shrinker {
 public:
  Shrinker(const RunOptions& options, const std::function<void(const RunOptions&)>& tell) : tell_(tell) {
    shrunk_.options = options;
    if (std::optional<FailedRun> failed = RunInChild(options, 1)) shrunk_.report = std::move(failed->report);
  }

  Shrunk Run() {
    if (shrunk_.report.violation.empty()) return shrunk_;
    // Each step makes others possible: until a whole round brings nothing.
    while (DropFaults() || FewerOf(&RunOptions::members, shrunk_.report.members, 1) ||
           FewerOf(&RunOptions::clients, shrunk_.report.clients, 1) ||
           FewerOf(&RunOptions::watchers, shrunk_.options.watchers, 0) || Shorter()) {
    }
    return shrunk_;
  }

 private:
  // Another course of events may fail as well, if not as early.
  bool Try(const RunOptions& options) {
    ++shrunk_.runs;
    std::optional<FailedRun> failed = RunInChild(options, 1);
    if (!failed.has_value()) return false;
    shrunk_.options = options;
    shrunk_.report = std::move(failed->report);
    if (tell_) tell_(options);
    return true;
  }

  bool DropFaults() {
    bool any = false;
    for (size_t i = 0; i < kFaultKinds; ++i) {
      const auto kind = static_cast<FaultKind>(i);
      RunOptions smaller = shrunk_.options;
      if (std::find(smaller.without.begin(), smaller.without.end(), kind) != smaller.without.end()) continue;
      smaller.without.push_back(kind);
      any = Try(smaller) || any;
    }
    return any;
  }

  bool FewerOf(int RunOptions::* field, int now, int least) {
    for (int fewer = least; fewer < now; ++fewer) {
      RunOptions smaller = shrunk_.options;
      smaller.*field = fewer;
      if (Try(smaller)) return true;
    }
    return false;
  }

  bool Shorter() {
    for (const double part : {0.25, 0.5, 0.8}) {
      RunOptions smaller = shrunk_.options;
      smaller.faulty_time = absl::Floor(smaller.faulty_time * part, absl::Milliseconds(100));
      if (smaller.faulty_time >= absl::Seconds(2) && Try(smaller)) return true;
    }
    return false;
  }

  const std::function<void(const RunOptions&)>& tell_;
  Shrunk shrunk_;
};

}  // namespace

Shrunk Shrink(const RunOptions& options, const std::function<void(const RunOptions&)>& tell) {
  return Shrinker(options, tell).Run();
}

std::string CommandLine(const RunOptions& options) {
  std::string line = absl::StrCat("--seed ", options.seed);
  if (options.members != 0) absl::StrAppend(&line, " --members ", options.members);
  if (options.clients != 0) absl::StrAppend(&line, " --clients ", options.clients);
  const RunOptions usual;
  if (options.watchers != usual.watchers) absl::StrAppend(&line, " --watchers ", options.watchers);
  if (options.faulty_time != usual.faulty_time) {
    absl::StrAppend(&line, " --seconds ", absl::ToDoubleSeconds(options.faulty_time));
  }
  if (options.wrong_states) absl::StrAppend(&line, " --wrong-states");
  if (options.observers) absl::StrAppend(&line, " --observers");
  if (options.short_memory) absl::StrAppend(&line, " --short-memory");
  if (options.levels) absl::StrAppend(&line, " --levels");
  if (options.member_set) absl::StrAppend(&line, " --member-set");
  if (options.zookeeper) absl::StrAppend(&line, " --zookeeper");
  if (options.newest_level != usual.newest_level) {
    absl::StrAppend(&line, " --newest-level ", storage::NumberOf(options.newest_level));
  }
  if (options.dies_at_step != 0) absl::StrAppend(&line, " --die-at-step ", options.dies_at_step);
  const char* separator = " --without ";
  for (FaultKind kind : options.without) {
    absl::StrAppend(&line, separator, NameOf(kind));
    separator = ",";
  }
  return line;
}

}  // namespace cairn::sim
