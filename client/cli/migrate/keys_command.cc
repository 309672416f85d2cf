// `cairn migrate keys`: copies the keys that have changed on one side only.
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/migrate/bridge_arguments.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/migrate/key_report.h"
#include "client/cli/migrate/move_progress.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct MoveKeysArguments : BridgeArguments {
  std::vector<std::string> kept;
  bool back = false, dry_run = false, yes = false;
};

using Differences = std::vector<bridge::KeyDifference>;

// A kept key gets the source's digest as its record, so it counts as changed only in the target.
absl::StatusOr<std::map<std::string, std::string>> KeepKeys(const MoveKeysArguments& arguments,
                                                            bridge::KeysOfMove* keys) {
  std::map<std::string, std::string> records;
  for (const std::string& key : arguments.kept) {
    if (!keys->in_old.contains(key) && !keys->in_cairn.contains(key))
      return absl::InvalidArgumentError(
          absl::StrCat("--keep names ", Quoted(key), ", which is no selected key of either side"));
    keys->records[key] = records[key] = bridge::DigestOf(arguments.back ? keys->in_cairn : keys->in_old, key);
  }
  return records;
}

// An empty or restored registry looks as if somebody had deleted its keys.
absl::Status ConfirmDeletedKeys(Session& session, const MoveKeysArguments& arguments,
                                const bridge::Keys& source, const Differences& to_copy) {
  std::vector<std::string> names;
  for (const bridge::KeyDifference& difference : to_copy) {
    if (!source.contains(difference.key)) names.push_back(Cell(difference.key));
  }
  if (names.empty()) return absl::OkStatus();
  return session.Confirm(absl::StrCat("these keys will be deleted in ",
                                      arguments.back ? "Consul: " : "cairn: ", SomeNames(names)),
                         arguments.yes);
}

// Adds the record of each copied key, also if it fails later. Returns the keys that have changed meanwhile.
absl::StatusOr<std::vector<std::string>> CopyKeys(Session& session, bridge::Registry& side,
                                                  const bridge::Keys& source, const bridge::Keys& target,
                                                  const Differences& to_copy,
                                                  std::map<std::string, std::string>* records) {
  Progress progress(session.progress());
  std::mutex mutex;
  absl::Status failure;
  std::vector<std::string> overtaken;
  bridge::InParallel(to_copy.size(), 8, [&](size_t i) {
    if (const std::lock_guard lock(mutex); absl::IsUnavailable(failure) || absl::IsPermissionDenied(failure))
      return;
    const std::string& key = to_copy[i].key;
    const absl::StatusOr<bool> is_written =
        bridge::ReplaceKey(side, key, target.contains(key) ? &target.at(key) : nullptr,
                           source.contains(key) ? &source.at(key) : nullptr);
    const std::lock_guard lock(mutex);
    if (!is_written.ok()) {
      failure = is_written.status();
    } else if (*is_written) {
      (*records)[key] = bridge::DigestOf(source, key);
    } else {
      overtaken.push_back(Cell(key));
    }
    if (i % 100 == 0) progress.Text(absl::StrCat("copying keys: ", i, " of ", to_copy.size()));
  });
  if (!failure.ok()) return failure;
  return overtaken;
}

absl::Status WriteKeys(Session& session, const bridge::Sides& sides, const bridge::KeysOfMove& keys,
                       bool back, const Differences& to_copy, std::map<std::string, std::string> records) {
  records.merge(bridge::OutdatedRecords(keys));
  const absl::StatusOr<std::vector<std::string>> overtaken =
      back ? CopyKeys(session, sides.old, keys.in_cairn, keys.in_old, to_copy, &records)
           : CopyKeys(session, sides.cairn, keys.in_old, keys.in_cairn, to_copy, &records);
  // If the command ends before this, its next run finds those keys equal and records them.
  absl::Status status = overtaken.status();
  status.Update(bridge::WriteRecords(sides, records));
  if (!status.ok() || overtaken->empty()) return status;
  return absl::AbortedError(absl::StrCat("these keys have changed during the copy, and stay as they are: ",
                                         SomeNames(*overtaken), ". Run the command again"));
}

int MoveKeys(Session& session, const MoveKeysArguments& arguments) {
  if (arguments.consul.empty() || arguments.no_keys)
    return session.FailUsage(absl::InvalidArgumentError(
        "this command copies Consul's keys: pass --consul, and leave out --no-keys"));
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, kMoveNeverStops);
  if (!ends.ok()) return session.FailUsage(ends.status());
  bridge::Sides sides = ends->sides();
  absl::Status status = ReadBothSides(&sides);
  absl::StatusOr<bridge::KeysOfMove> keys =
      status.ok() ? bridge::ReadKeysOfMove(sides, arguments.keys, /*needs_cairn=*/true) : status;
  if (!keys.ok()) return FailBridge(session, sides, keys.status());
  absl::StatusOr<std::map<std::string, std::string>> records = KeepKeys(arguments, &*keys);
  if (!records.ok()) return session.FailUsage(records.status());
  Differences to_copy, others;
  for (bridge::KeyDifference& one : bridge::CompareKeys(*keys)) {
    const bool is_copied =
        one.kind == bridge::KeyDifference::Kind::kChanged && one.in_cairn == arguments.back;
    (is_copied ? to_copy : others).push_back(std::move(one));
  }
  if (!arguments.dry_run) {
    status = ConfirmDeletedKeys(session, arguments, arguments.back ? keys->in_cairn : keys->in_old, to_copy);
    if (!status.ok()) return session.Fail(status);
    status = WriteKeys(session, sides, *keys, arguments.back, to_copy, *std::move(records));
    if (!status.ok()) return FailBridge(session, sides, status);
  }
  if (session.json()) {
    session.PrintJson({{"dry_run", arguments.dry_run},
                       {"copied", KeysToJson(*keys, to_copy)},
                       {"not_copied", KeysToJson(*keys, others)}});
  } else {
    for (const bridge::KeyDifference& one : arguments.dry_run ? to_copy : Differences())
      session.out() << Cell(one.key) << ": " << StateOfKey(*keys, one) << '\n';
    session.out() << (arguments.dry_run ? "Keys to copy to " : "Keys copied to ")
                  << (arguments.back ? "Consul: " : "cairn: ") << to_copy.size()
                  << (arguments.dry_run ? ". Nothing has changed.\n" : "\n");
    for (const std::string& line : LinesOfKeys(*keys, others, arguments, arguments.back))
      session.out() << line << '\n';
  }
  return std::ranges::count(others, bridge::KeyDifference::Kind::kChangedOnBoth,
                            &bridge::KeyDifference::kind) == 0
             ? kExitOk
             : kExitNo;
}

}  // namespace

void AddMoveKeysCommand(CLI::App& migrate, Action* action) {
  CLI::App* command = migrate.add_subcommand("keys", "Copy the keys that are new or have changed in Consul");
  command->footer(
      "Run it as often as you like. It never overwrites a key that has changed on both sides, and then ends\n"
      "with 3. It leaves out locks while they are held, and asks before it deletes a key.\n\n"
      "Examples:\n"
      "  cairn migrate keys --consul http://consul:8500 --dry-run\n"
      "  cairn migrate keys --consul http://consul:8500 --except-keys vault/");
  auto arguments = std::make_shared<MoveKeysArguments>();
  AddBridgeOptions(command, arguments.get());
  command->add_flag("--back", arguments->back, "Copy from cairn to Consul");
  command->add_flag("--dry-run", arguments->dry_run, "Name the keys, and copy none");
  command
      ->add_option("--keep", arguments->kept,
                   "The target's present value of this key is the right one. May be repeated")
      ->type_name("KEY")
      ->allow_extra_args(false);
  command->add_flag("-y,--yes", arguments->yes, "Do not ask");
  Runs(command, action, arguments, MoveKeys);
}

}  // namespace cairn::client
