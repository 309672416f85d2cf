// `cairn migrate bridge`: the checks before its start, and its dry run.
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/bridge/bridge.h"
#include "client/cli/migrate/bridge_arguments.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/migrate/move_progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/stop_signals.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct BridgeRunArguments : BridgeArguments {
  std::string settle = "90s";
  bool dry_run = false, locks_move_together = false;
};

absl::Status ReviewListsOfBridge(Session& session, const bridge::Sides& sides,
                                 const bridge::Selection& selection) {
  constexpr size_t kMostInstances = 20'000;
  size_t originals = 0, unselected_copies = 0;
  for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    for (const auto& [name, instances] : listing->services) {
      for (const bridge::Instance& instance : *instances) {
        if (selection.has(name) && instance.is_original()) ++originals;
        if (!selection.has(name) && instance.is_copy_by(sides.bridge)) ++unselected_copies;
      }
    }
  }
  if (unselected_copies > 0)
    session.Note(absl::StrCat(unselected_copies,
                              " copies belong to services that are not selected. They stay as they are, "
                              "until cairn migrate finish removes them"));
  for (const std::string& name : selection.only) {
    if (!sides.in_old.services.contains(name) && !sides.in_cairn.services.contains(name))
      session.Note(absl::StrCat("--only names ", Quoted(name), ", which neither side has yet"));
  }
  for (const std::string& text : WhatDoesNotCross(sides, selection)) session.Note(text);
  if (originals <= kMostInstances) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the two sides have ", originals, " instances together, and a bridge takes ",
                   kMostInstances, ": choose services with --only or --except"));
}

// A restart must never wait for a person, so only the first start needs the option.
absl::Status ReviewLocks(Session& session, const bridge::Sides& sides, const BridgeRunArguments& arguments) {
  if (!sides.old.has_keys() || arguments.no_keys) return absl::OkStatus();
  session.Note(
      "sessions and locks are not bridged, and cairn migrate keys copies the keys. All programs that share a "
      "lock must move together, or the "
      "lock can have a holder on each side");
  if (!bridge::MoveIdOf(sides).empty()) return absl::OkStatus();
  const absl::StatusOr<bridge::Keys> keys = bridge::ReadKeys(sides.old, arguments.keys);
  const absl::StatusOr<bridge::Locks> locks =
      keys.ok() ? absl::StatusOr<bridge::Locks>(bridge::LocksAmong(sides.old, *keys)) : keys.status();
  if (locks.ok() && locks->empty()) return absl::OkStatus();
  if (locks.ok()) {
    constexpr size_t kNamed = 50;
    size_t count = 0;
    for (const auto& [key, node] : *locks) {
      if (++count <= kNamed)
        session.Note(absl::StrCat("the lock ", Cell(key), " is held on the node ", Cell(node)));
    }
    if (count > kNamed) session.Note(absl::StrCat(count - kNamed, " more locks are held"));
  } else {
    session.Note(absl::StrCat("cannot list the locks: ", locks.status().message()));
  }
  if (arguments.locks_move_together || arguments.dry_run) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "programs may hold locks in Consul: plan their move, and then add --locks-move-together");
}

void PrintBridgeDryRun(Session& session, const bridge::Sides& sides, const bridge::BridgeOptions& options) {
  Table table({"IN", "WOULD", "SERVICE", "ADDRESS", "HEALTHY"});
  Json writes = Json::array();
  for (const bool to_cairn : {true, false}) {
    const bridge::Registry &source = to_cairn ? sides.old : sides.cairn,
                           &target = to_cairn ? sides.cairn : sides.old;
    const bridge::Listing &from = to_cairn ? sides.in_old : sides.in_cairn,
                          &to = to_cairn ? sides.in_cairn : sides.in_old;
    // It also shows the removals that a bridge would make after its wait.
    bridge::Rules rules = bridge::RulesFor(sides.bridge, source, target, options);
    rules.trusts_source = true;
    rules.settle = absl::ZeroDuration();
    bridge::Memory memory;
    for (const bridge::Write& write : bridge::PlanWrites(from, to, rules, absl::UnixEpoch(), &memory)) {
      const bridge::Instance& copy = write.copy;
      const char* action = write.kind == bridge::Write::Kind::kAdd      ? "add"
                           : write.kind == bridge::Write::Kind::kUpdate ? "update"
                                                                        : "remove";
      table.Add({target.name(), action, Cell(copy.service), Cell(absl::StrCat(copy.address, ":", copy.port)),
                 copy.is_healthy() ? "yes" : "no"});
      writes.push_back({{"in", to_cairn ? "cairn" : "old"},
                        {"action", action},
                        {"service", copy.service},
                        {"address", copy.address},
                        {"port", copy.port},
                        {"healthy", copy.is_healthy()}});
    }
  }
  if (session.json()) return session.PrintJson({{"writes", std::move(writes)}});
  if (!table.empty()) table.Print(session.out());
  session.out() << "The bridge would write " << writes.size() << (writes.size() == 1 ? " copy" : " copies")
                << ". Nothing has changed.\n";
}

int RunBridgeCommand(Session& session, const BridgeRunArguments& arguments) {
  const absl::Duration settle = PeriodOrZero(arguments.settle);
  if (settle < absl::Seconds(1) || settle > absl::Hours(1))
    return session.FailUsage(absl::InvalidArgumentError("--settle takes a time from 1s to 1h, such as 90s"));
  const std::atomic<bool>& stop = StopOnSignals();
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, stop);
  if (!ends.ok()) return session.FailUsage(ends.status());
  const bridge::BridgeOptions options{ends->selection, settle,
                                      [&session](const std::string& text) { session.Note(text); }};
  bridge::Sides sides = ends->sides();
  absl::Status status = ReadBothSides(&sides);
  if (status.ok()) status = ReviewListsOfBridge(session, sides, options.selection);
  if (status.ok()) status = ReviewLocks(session, sides, arguments);
  if (status.ok() && arguments.dry_run) {
    for (const bridge::Listing* listing : {&sides.in_old, &sides.in_cairn}) {
      for (const std::string& reason : bridge::UnseenIn(*listing, options.selection)) session.Note(reason);
    }
    PrintBridgeDryRun(session, sides, options);
  }
  if (status.ok() && !arguments.dry_run)
    status = bridge::RunBridge(std::move(sides), *ends->cairn_for_pulse, options, stop);
  return status.ok() || stop ? kExitOk : FailBridge(session, ends->sides(), status);
}

}  // namespace

void AddBridgeCommand(CLI::App& migrate, Action* action) {
  CLI::App* command =
      migrate.add_subcommand("bridge", "Copy instances both ways between cairn and Consul or Eureka");
  command->footer(
      "While the bridge runs, each program finds all others, wherever they have registered. So you can\n"
      "move one service at a time. The bridge writes only copies, and they stay when it stops.\n"
      "The --from options reach the old registry. The usual login and TLS options reach cairn.\n\n"
      "Examples:\n"
      "  cairn migrate bridge --consul https://consul:8501 --from-token-file token --dry-run\n"
      "  cairn migrate bridge --eureka http://e1:8761/eureka --to "
      "http://m1:8761/eureka,http://m2:8761/eureka");
  auto arguments = std::make_shared<BridgeRunArguments>();
  AddBridgeOptions(command, arguments.get());
  command->add_flag("--dry-run", arguments->dry_run, "Show the writes, and make none");
  command->add_flag("--locks-move-together", arguments->locks_move_together,
                    "Start although programs hold locks in Consul");
  command
      ->add_option("--settle", arguments->settle, "How long a copy stays if its original may still be alive")
      ->type_name("TIME")
      ->capture_default_str();
  Runs(command, action, arguments, RunBridgeCommand);
}

}  // namespace cairn::client
