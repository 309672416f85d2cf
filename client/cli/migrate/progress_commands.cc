// `cairn migrate status` and `cairn migrate finish`: how far a move has come, and its end.
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/bridge/bridge.h"
#include "client/cli/migrate/bridge_arguments.h"
#include "client/cli/migrate/commands.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/names/bridge.h"

namespace cairn::client {
namespace {

const std::atomic<bool> kMoveNeverStops = false;

// The healthy originals of one service.
struct MoveOfService {
  const char* state() const {
    return in_old.empty() ? (in_cairn.empty() ? "down" : "moved")
                          : (in_cairn.empty() ? "not moved" : "moving");
  }

  std::multiset<bridge::Program> in_old, in_cairn;
  size_t not_copied = 0;  // The other side lists neither a healthy copy nor the same program.
};

std::map<std::string, MoveOfService> MovesOfServices(const bridge::Sides& sides,
                                                     const bridge::Selection& selection) {
  std::map<std::string, MoveOfService> moves;
  for (const bool is_old : {true, false}) {
    std::set<bridge::Program> found_there;
    (is_old ? sides.in_cairn : sides.in_old).ForEach([&](const bridge::Instance& instance) {
      if (instance.is_healthy()) found_there.insert(ProgramOf(instance));
    });
    (is_old ? sides.in_old : sides.in_cairn).ForEach([&](const bridge::Instance& instance) {
      const std::string name = absl::AsciiStrToLower(instance.service);
      if (!instance.is_original() || !selection.has(name)) return;
      MoveOfService& move = moves[name];
      if (!instance.is_healthy()) return;
      (is_old ? move.in_old : move.in_cairn).insert(ProgramOf(instance));
      if (!found_there.contains(ProgramOf(instance))) ++move.not_copied;
    });
  }
  return moves;
}

// --- status ---

// Each line names a key and its two holders.
absl::StatusOr<Json> LocksHeldTwice(const bridge::Sides& sides) {
  const absl::StatusOr<bridge::Locks> in_old = sides.old.HeldLocks(nullptr);
  const absl::StatusOr<bridge::Locks> in_cairn =
      !in_old.ok() || in_old->empty() ? in_old : sides.cairn.HeldLocks(&*in_old);
  if (!in_cairn.ok()) return in_cairn.status();
  Json locks = Json::array();
  for (const auto& [key, node] : *in_cairn) {
    if (in_old->contains(key))
      locks.push_back({{"key", key}, {"node_in_old", in_old->at(key)}, {"node_in_cairn", node}});
  }
  return locks;
}

int ShowMove(Session& session, const BridgeArguments& arguments) {
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, kMoveNeverStops);
  if (!ends.ok()) return session.FailUsage(ends.status());
  bridge::Sides sides = ends->sides();
  if (const absl::Status status = ReadBothSides(&sides); !status.ok())
    return FailBridge(session, sides, status);
  const absl::StatusOr<Json> read_locks = LocksHeldTwice(sides);
  if (!read_locks.ok())
    session.Note(absl::StrCat("cannot compare the locks: ", read_locks.status().message()));
  const Json locks = read_locks.value_or(Json::array());
  const std::vector<const bridge::Instance*> pulses = bridge::LivePulses(sides.in_cairn, sides.bridge);
  std::set<std::string> problems;
  for (const bridge::Instance* pulse : pulses) {
    if (pulse->metadata.contains(bridge_names::kProblem))
      problems.insert(pulse->metadata.at(bridge_names::kProblem));
  }

  Table table(
      {"SERVICE", ">IN " + absl::AsciiStrToUpper(sides.old.name()), ">IN CAIRN", ">NOT COPIED", "STATE"});
  Json services = Json::array();
  for (const auto& [name, move] : MovesOfServices(sides, ends->selection)) {
    table.Add({Cell(name), absl::StrCat(move.in_old.size()), absl::StrCat(move.in_cairn.size()),
               absl::StrCat(move.not_copied), move.state()});
    services.push_back({{"service", name},
                        {"in_old", move.in_old.size()},
                        {"in_cairn", move.in_cairn.size()},
                        {"not_copied", move.not_copied},
                        {"state", move.state()}});
  }
  if (session.json()) {
    session.PrintJson({{"services", std::move(services)},
                       {"bridges", pulses.size()},
                       {"problems", problems},
                       {"locks_held_twice", locks}});
  } else {
    table.Print(session.out());
    session.out() << (pulses.empty()       ? "No bridge runs."
                      : pulses.size() == 1 ? "The bridge runs."
                                           : absl::StrCat(pulses.size(), " bridges run."))
                  << '\n';
    for (const std::string& problem : problems) session.out() << "Problem: " << Printable(problem) << '\n';
    for (const Json& lock : locks) {
      session.out() << "The lock " << Cell(lock["key"].get<std::string>())
                    << " has two holders: " << Cell(lock["node_in_old"].get<std::string>())
                    << " in Consul, and " << Cell(lock["node_in_cairn"].get<std::string>())
                    << " in cairn. Stop one of them.\n";
    }
  }
  return locks.empty() ? kExitOk : kExitNo;
}

// --- finish ---

struct FinishArguments : BridgeArguments {
  bool force = false, back = false;
};

// Without any move, a repeated `finish` succeeds.
absl::Status CheckMoveExists(const bridge::Sides& sides) {
  std::set<std::string> names;
  for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    listing->ForEach([&names](const bridge::Instance& instance) {
      if (!instance.is_original()) names.insert(Cell(instance.mark));
    });
  }
  if (names.empty() || names.contains(sides.bridge)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "no move has the name ", sides.bridge, ": pass --name with one of ", absl::StrJoin(names, ", ")));
}

absl::Status CheckNobodyIsLeftBehind(const bridge::Sides& sides, const bridge::Selection& selection,
                                     bool back) {
  const std::string left = back ? "cairn" : sides.old.name();
  if (bridge::FindAnchor(back ? sides.in_cairn : sides.in_old, sides.bridge, back) == nullptr &&
      bridge::FindAnchor(back ? sides.in_old : sides.in_cairn, sides.bridge, !back) != nullptr)
    return absl::FailedPreconditionError(
        left +
        " has lost the bridge's own instance, so its list may be incomplete: run the bridge until all "
        "programs have registered again, or add --force");
  std::vector<std::string> names;
  for (const auto& [name, move] : MovesOfServices(sides, selection)) {
    const auto& staying = back ? move.in_old : move.in_cairn;
    if (std::ranges::any_of(back ? move.in_cairn : move.in_old,
                            [&](const auto& program) { return !staying.contains(program); }))
      names.push_back(Cell(name));
  }
  if (names.empty()) return absl::OkStatus();
  constexpr size_t kNamed = 10;
  const std::string more = names.size() > kNamed ? absl::StrCat(" and ", names.size() - kNamed, " more") : "";
  names.resize(std::min(names.size(), kNamed));
  return absl::FailedPreconditionError(absl::StrCat(
      "only ", left, " has healthy instances of ", absl::StrJoin(names, ", "), more,
      ", and callers on the other side would lose them: move them, name them with --except, or add --force"));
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
  return absl::Status(failure.code(),
                      absl::StrCat("cannot write to ", registry.name(), ": ", failure.message()));
}

// The anchors go last, so that `cairn doctor` warns until nothing is left.
absl::Status RemoveAnchors(const bridge::Sides& sides, bool reaches_old) {
  for (bridge::Registry* side : {&sides.old, &sides.cairn}) {
    if (side == &sides.old && !reaches_old) continue;
    absl::Status status = side->Remove(bridge::NewAnchor(sides.bridge, "", *side, *side, absl::UnixEpoch()));
    if (status.ok()) status = side->RemoveLeftovers(sides.bridge);
    if (!status.ok())
      return {status.code(), absl::StrCat("cannot write to ", side->name(), ": ", status.message())};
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
                          "After a crash, it counts as running for 30 s"));
  status = ReadSide(sides.old, &sides.in_old);
  const bool reaches_old = status.ok();
  if (absl::IsUnavailable(status)) {
    session.Note(arguments.force
                     ? absl::StrCat(status.message(), ". Its copies stay")
                     : absl::StrCat("if ", sides.old.name(),
                                    " is gone for good, --force removes only the copies in cairn"));
    if (arguments.force) status = absl::OkStatus();
  }
  if (status.ok()) status = bridge::CheckSidesBelongTogether(sides);
  if (status.ok()) status = CheckMoveExists(sides);
  if (status.ok() && !arguments.force)
    status = CheckNobodyIsLeftBehind(sides, ends->selection, arguments.back);
  if (!status.ok()) return FailBridge(session, sides, status);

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

void AddProgressCommands(CLI::App& migrate, Action* action) {
  CLI::App* status = migrate.add_subcommand("status", "Show which services have moved from Consul or Eureka");
  status->footer(
      "It counts healthy instances where their programs have registered them. NOT COPIED counts those that\n"
      "the other side does not list yet. It ends with 3 if a Consul lock has a holder on each side.\n\n"
      "Example:\n  cairn migrate status --consul http://consul:8500");
  auto shown = std::make_shared<BridgeArguments>();
  AddBridgeOptions(status, shown.get());
  Runs(status, action, shown, ShowMove);

  CLI::App* finish =
      migrate.add_subcommand("finish", "End a move from Consul or Eureka, and remove all copies");
  finish->footer(
      "Stop the bridge first. The command refuses while only the old registry has a healthy instance.\n"
      "--only and --except choose the services for that check. It removes the copies of all services.\n\n"
      "Example:\n  cairn migrate finish --consul http://consul:8500");
  auto arguments = std::make_shared<FinishArguments>();
  AddBridgeOptions(finish, arguments.get());
  finish->add_flag("--back", arguments->back,
                   "The services have returned to the old registry, so check cairn instead");
  finish->add_flag("--force", arguments->force,
                   "Go on although instances are left behind, or the old registry is gone");
  Runs(finish, action, arguments, FinishMove);
}

}  // namespace cairn::client
