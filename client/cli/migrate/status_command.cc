// `cairn migrate status`: how far a move has come, and what is wrong with it.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/migrate/bridge_arguments.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/migrate/key_report.h"
#include "client/cli/migrate/move_progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/names/bridge.h"

namespace cairn::client {
namespace {

struct KeysInStatus {
  Json differences = Json::array(), locks_held_twice = Json::array();
  std::vector<std::string> lines;
  bool is_wrong = false;
};

absl::StatusOr<KeysInStatus> ReviewKeysOfMove(const bridge::Sides& sides, const BridgeArguments& arguments) {
  KeysInStatus review;
  if (!sides.old.has_keys() || arguments.no_keys) return review;
  const absl::StatusOr<bridge::KeysOfMove> keys =
      bridge::ReadKeysOfMove(sides, arguments.keys, /*needs_cairn=*/false);
  if (!keys.ok()) return keys.status();
  const std::vector<bridge::KeyDifference> differences = bridge::CompareKeys(*keys);
  review.differences = KeysToJson(*keys, differences);
  review.lines = LinesOfKeys(*keys, differences, arguments, /*back=*/false);
  // A lock stays in Consul until its programs move.
  review.is_wrong = std::ranges::any_of(differences, [](const bridge::KeyDifference& difference) {
    return HoldsUpMove(difference, /*back=*/false) && difference.kind != bridge::KeyDifference::Kind::kHeld;
  });
  if (differences.empty() && !keys->in_old.empty()) review.lines.emplace_back("The keys are equal.");
  const bridge::Locks in_old = bridge::LocksAmong(sides.old, keys->in_old);
  for (const auto& [key, node] : bridge::LocksAmong(sides.cairn, keys->in_cairn)) {
    if (!in_old.contains(key)) continue;
    review.is_wrong = true;
    review.locks_held_twice.push_back(
        {{"key", key}, {"node_in_old", in_old.at(key)}, {"node_in_cairn", node}});
    review.lines.push_back(absl::StrCat("The lock ", Cell(key), " has two holders: ", Cell(in_old.at(key)),
                                        " in Consul, and ", Cell(node), " in cairn. Stop one of them."));
  }
  return review;
}

std::set<std::string> ProblemsOfServices(const bridge::Sides& sides, const bridge::Selection& selection) {
  std::set<std::string> problems;
  const std::vector<const bridge::Instance*> pulses = bridge::LivePulses(sides.in_cairn, sides.bridge);
  for (const bridge::Instance* pulse : pulses) {
    if (pulse->metadata.contains(bridge_names::kProblem))
      problems.insert(pulse->metadata.at(bridge_names::kProblem));
  }
  if (pulses.empty() && !bridge::MoveIdOf(sides).empty())
    problems.insert(
        "the copies no longer follow their originals: start cairn migrate bridge, or end the move with cairn "
        "migrate finish");
  for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    for (std::string& reason : bridge::UnseenIn(*listing, selection)) problems.insert(std::move(reason));
  }
  return problems;
}

int ShowMove(Session& session, const BridgeArguments& arguments) {
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, kMoveNeverStops);
  if (!ends.ok()) return session.FailUsage(ends.status());
  bridge::Sides sides = ends->sides();
  absl::Status status = ReadBothSides(&sides);
  if (status.ok()) status = bridge::CheckMoveHasName(sides);
  if (!status.ok()) return FailBridge(session, sides, status);
  std::set<std::string> problems = ProblemsOfServices(sides, ends->selection);
  absl::StatusOr<KeysInStatus> keys = ReviewKeysOfMove(sides, arguments);
  if (!keys.ok()) {
    const std::string next_step = NextStepOfMove(sides, keys.status());
    problems.insert(absl::StrCat(keys.status().message(),
                                 ". So a key may differ, or a lock may have a holder on each side",
                                 next_step.empty() ? "" : ": ", next_step));
    keys = KeysInStatus();
  }
  const size_t bridges = bridge::LivePulses(sides.in_cairn, sides.bridge).size();
  const std::vector<std::string> left_out = WhatDoesNotCross(sides, ends->selection);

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
                       {"bridges", bridges},
                       {"problems", problems},
                       {"left_out", left_out},
                       {"keys", keys->differences},
                       {"locks_held_twice", keys->locks_held_twice}});
  } else {
    table.Print(session.out());
    session.out() << (bridges == 0   ? "No bridge runs."
                      : bridges == 1 ? "The bridge runs."
                                     : absl::StrCat(bridges, " bridges run."))
                  << '\n';
    for (const std::string& problem : problems) session.out() << "Problem: " << Printable(problem) << '\n';
    for (const std::string& text : left_out) session.out() << "Left out: " << text << '\n';
    for (const std::string& line : keys->lines) session.out() << line << '\n';
  }
  return problems.empty() && !keys->is_wrong ? kExitOk : kExitNo;
}

}  // namespace

void AddMoveStatusCommand(CLI::App& migrate, Action* action) {
  CLI::App* status = migrate.add_subcommand("status", "Show which services have moved from Consul or Eureka");
  status->footer(
      "It counts healthy instances where their programs have registered them. NOT COPIED counts those that\n"
      "the other side does not list yet. It ends with 3 if the bridge has stopped or has a problem, if "
      "cairn\n"
      "lacks a change of Consul's keys, if a lock has a holder on each side, or if it cannot tell.\n\n"
      "Example:\n  cairn migrate status --consul http://consul:8500");
  auto arguments = std::make_shared<BridgeArguments>();
  AddBridgeOptions(status, arguments.get());
  Runs(status, action, arguments, ShowMove);
}

}  // namespace cairn::client
