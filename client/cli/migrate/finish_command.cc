// `cairn migrate finish`: checks that nothing is left behind, and removes the copies.
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/bridge/bridge.h"
#include "client/cli/migrate/bridge_arguments.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/migrate/key_report.h"
#include "client/cli/migrate/move_progress.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct FinishArguments : BridgeArguments {
  bool force = false, back = false;
};

absl::Status CheckSeesAll(const bridge::Sides& sides, const bridge::Selection& selection) {
  for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    const std::vector<std::string> reasons = bridge::UnseenIn(*listing, selection);
    if (reasons.empty()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        reasons.front(), listing->unseen.contains("")
                             ? ". Wait for that server, or take it out of --eureka if it is gone for good"
                             : ". Move that service by hand, and name it with --except"));
  }
  return absl::OkStatus();
}

absl::Status CheckNobodyIsLeftBehind(const bridge::Sides& sides, const bridge::Selection& selection,
                                     bool back) {
  const std::string left = back ? "cairn" : sides.old.name();
  if (bridge::FindAnchor(back ? sides.in_cairn : sides.in_old, sides.bridge, back) == nullptr &&
      bridge::FindAnchor(back ? sides.in_old : sides.in_cairn, sides.bridge, !back) != nullptr)
    return absl::FailedPreconditionError(
        left +
        " has lost the bridge's own instance, so its list may be incomplete: run the bridge until all "
        "programs have registered again");
  std::set<std::string> names;
  for (const auto& [name, move] : MovesOfServices(sides, selection)) {
    const auto& staying = back ? move.in_old : move.in_cairn;
    if (std::ranges::any_of(back ? move.in_cairn : move.in_old,
                            [&](const auto& program) { return !staying.contains(program); }))
      names.insert(Cell(name));
  }
  if (names.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("only ", left, " has healthy instances of ", SomeNames({names.begin(), names.end()}),
                   ", and callers on the other side would lose them: move them, or name them with --except"));
}

absl::Status CheckNoKeyIsLeftBehind(Session& session, const bridge::Sides& sides,
                                    const FinishArguments& arguments) {
  if (!sides.old.has_keys() || arguments.no_keys) return absl::OkStatus();
  const absl::StatusOr<bridge::KeysOfMove> keys =
      bridge::ReadKeysOfMove(sides, arguments.keys, arguments.back);
  if (!keys.ok()) return keys.status();
  std::vector<bridge::KeyDifference> differences = bridge::CompareKeys(*keys);
  std::erase_if(differences,
                [&](const bridge::KeyDifference& one) { return !HoldsUpMove(one, arguments.back); });
  if (differences.empty()) return absl::OkStatus();
  for (const std::string& line : LinesOfKeys(*keys, differences, arguments, arguments.back))
    session.Note(line);
  return absl::FailedPreconditionError(
      absl::StrCat(arguments.back ? "Consul" : "cairn", " lacks the newest state or the lock of ",
                   differences.size(), differences.size() == 1 ? " key" : " keys",
                   ": copy them, let their locks end, or name them with --except-keys"));
}

// Returns the number of listed copies. `other` is the other side's list.
absl::StatusOr<size_t> RemoveCopies(Session& session, bridge::Registry& registry,
                                    const bridge::Listing& listing, const bridge::Listing& other,
                                    const std::string& name) {
  std::map<std::string, bridge::Instance> by_id;
  listing.ForEach([&](const bridge::Instance& instance) {
    if (instance.is_copy_by(name)) by_id[instance.id] = instance;
  });
  const size_t listed = by_id.size();
  // A cached list lacks the latest copies.
  other.ForEach([&](const bridge::Instance& instance) {
    if (registry.has_cached_list() && instance.is_original())
      by_id.try_emplace(instance.copy_id, CopyOf(instance, name));
  });
  std::vector<const bridge::Instance*> copies;
  copies.reserve(by_id.size());
  for (const auto& [id, copy] : by_id) copies.push_back(&copy);
  Progress progress(session.progress());
  std::mutex mutex;
  absl::Status failure;
  std::atomic<bool> is_away = false;
  bridge::InParallel(copies.size(), 8, [&](size_t i) {
    if (is_away) return;
    const absl::Status status = registry.Remove(*copies[i]);
    if (absl::IsUnavailable(status)) is_away = true;
    const std::scoped_lock lock(mutex);
    // A registry that has refused a copy's name refuses its removal too.
    if (!absl::IsInvalidArgument(status) || !copies[i]->metadata.contains(bridge::kDigestKey))
      failure.Update(status);
    if (i % 100 == 0)
      progress.Text(absl::StrCat("removing copies from ", registry.name(), ": ", i, " of ", copies.size()));
  });
  if (failure.ok()) return listed;
  return registry.Failure("write to", failure);
}

// The anchors go last, so that `cairn doctor` warns until nothing is left.
absl::Status RemoveAnchors(const bridge::Sides& sides, bool reaches_old) {
  for (bridge::Registry* side : {&sides.old, &sides.cairn}) {
    if (side == &sides.old && !reaches_old) continue;
    absl::Status status = side->Remove(bridge::NewAnchor(sides.bridge, "", *side, *side, absl::UnixEpoch()));
    if (status.ok()) status = side->RemoveLeftovers(sides.bridge);
    if (!status.ok()) return side->Failure("write to", status);
  }
  return absl::OkStatus();
}

int FinishMove(Session& session, const FinishArguments& arguments) {
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, kMoveNeverStops);
  if (!ends.ok()) return session.FailUsage(ends.status());
  bridge::Sides sides = ends->sides();
  absl::Status status = ReadSide(sides.cairn, &sides.in_cairn);
  if (!status.ok()) return FailBridge(session, sides, status);
  if (!bridge::LivePulses(sides.in_cairn, sides.bridge).empty())
    return FailBridge(session, sides,
                      absl::FailedPreconditionError(
                          "the bridge still runs, and would write its copies again: stop it first. "
                          "After a crash, it counts as running for " +
                          absl::FormatDuration(bridge::kLongestPulseTtl)));
  status = ReadSide(sides.old, &sides.in_old);
  const bool reaches_old = status.ok();
  // A server that takes connections still has callers, and they would keep the copies.
  if (bridge::CauseOf(status) == bridge::Cause::kUnreachable) {
    session.Note(arguments.force
                     ? absl::StrCat(status.message(), ". Its copies stay")
                     : absl::StrCat("if ", sides.old.name(),
                                    " is gone for good, --force removes only the copies in cairn"));
    if (arguments.force) status = absl::OkStatus();
  }
  if (status.ok()) status = bridge::CheckSidesBelongTogether(sides);
  if (status.ok()) status = bridge::CheckMoveHasName(sides);
  if (status.ok() && !arguments.force) status = CheckSeesAll(sides, ends->selection);
  if (status.ok() && !arguments.force)
    status = CheckNobodyIsLeftBehind(sides, ends->selection, arguments.back);
  if (status.ok() && !arguments.force) status = CheckNoKeyIsLeftBehind(session, sides, arguments);
  if (!status.ok()) return FailBridge(session, sides, status);
  for (const std::string& reason : bridge::UnseenIn(sides.in_old, ends->selection))
    session.Note(reason + ". Its copies stay");
  if (const auto others = reaches_old ? sides.old.OtherNamespaces() : std::vector<std::string>();
      !others.empty())
    session.Note(absl::StrCat("this move leaves out the services and keys of ", SomeNames(others)));

  const absl::StatusOr<size_t> from_old =
      reaches_old ? RemoveCopies(session, sides.old, sides.in_old, sides.in_cairn, sides.bridge) : size_t{0};
  const absl::StatusOr<size_t> from_cairn =
      from_old.ok() ? RemoveCopies(session, sides.cairn, sides.in_cairn, sides.in_old, sides.bridge)
                    : from_old;
  status = from_cairn.ok() ? RemoveAnchors(sides, reaches_old) : from_cairn.status();
  if (!status.ok()) return FailBridge(session, sides, status);
  if (session.json()) {
    session.PrintJson({{"removed_from_old", *from_old}, {"removed_from_cairn", *from_cairn}});
  } else {
    session.out() << "The move has ended. Removed copies: " << *from_old << " from " << sides.old.name()
                  << ", and " << *from_cairn << " from cairn.\n";
  }
  return kExitOk;
}

}  // namespace

void AddFinishCommand(CLI::App& migrate, Action* action) {
  CLI::App* finish =
      migrate.add_subcommand("finish", "End a move from Consul or Eureka, and remove all copies");
  finish->footer(
      "Stop the bridge first. The command refuses while only the old registry has a healthy instance,\n"
      "or a change of a key.\n"
      "--only and --except choose the services for that check. It removes the copies of all services.\n\n"
      "Example:\n  cairn migrate finish --consul http://consul:8500");
  auto arguments = std::make_shared<FinishArguments>();
  AddBridgeOptions(finish, arguments.get());
  finish->add_flag("--back", arguments->back,
                   "The services have returned to the old registry, so check cairn instead");
  finish->add_flag("--force", arguments->force,
                   "Go on although instances or keys are left behind, or the old registry is gone");
  Runs(finish, action, arguments, FinishMove);
}

}  // namespace cairn::client
