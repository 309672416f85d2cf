// `cairn migrate keys`: copies the keys that have changed on one side only.
#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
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
absl::StatusOr<bridge::KeyRecords> KeepKeys(const MoveKeysArguments& arguments, bridge::KeysOfMove* keys) {
  bridge::KeyRecords records;
  for (const std::string& key : arguments.kept) {
    if (!keys->in_old.contains(key) && !keys->in_cairn.contains(key))
      return absl::InvalidArgumentError(
          absl::StrCat("--keep names ", Quoted(key), ", which is no selected key of either side"));
    keys->records[key] = records[key] = bridge::RecordOf(*keys, key, arguments.back);
  }
  return records;
}

absl::Status ConfirmDoubtfulKeys(Session& session, const MoveKeysArguments& arguments,
                                 const bridge::KeysOfMove& keys, const Differences& to_copy) {
  std::map<std::string, std::vector<std::string>> names;  // by the reason
  for (const bridge::KeyDifference& one : to_copy) {
    if (!one.is_doubtful) continue;
    const char* reason = !(arguments.back ? keys.in_cairn : keys.in_old).contains(one.key)
                             ? arguments.back ? "will be deleted in Consul" : "will be deleted in cairn"
                         : keys.records.contains(one.key)
                             ? "are older in Consul, which seems to be restored, and will replace cairn's"
                             : "will be replaced in cairn, where they may be its own and no copies";
    names[reason].push_back(Cell(one.key));
  }
  std::vector<std::string> findings;
  findings.reserve(names.size());
  for (const auto& [reason, of_reason] : names)
    findings.push_back(absl::StrCat("these keys ", reason, ": ", SomeNames(of_reason)));
  return findings.empty() ? absl::OkStatus() : session.Confirm(absl::StrJoin(findings, "; "), arguments.yes);
}

// A key that one side refuses holds up no other.
absl::Status CopyKeys(Session& session, const bridge::Sides& sides, const bridge::KeysOfMove& keys, bool back,
                      const Differences& to_copy, bridge::KeyRecords records) {
  const bridge::Keys &source = back ? keys.in_cairn : keys.in_old,
                     &target = back ? keys.in_old : keys.in_cairn;
  records.merge(bridge::OutdatedRecords(keys));
  Progress progress(session.progress());
  std::mutex mutex;
  absl::Status failure;
  std::vector<std::string> failed;
  size_t copied = 0;
  bridge::InParallel(to_copy.size(), 8, [&](size_t i) {
    if (const std::lock_guard lock(mutex); absl::IsUnavailable(failure) || absl::IsPermissionDenied(failure))
      return;
    const std::string& key = to_copy[i].key;
    const absl::StatusOr<bool> is_written = bridge::ReplaceKey(
        back ? sides.old : sides.cairn, key, target.contains(key) ? &target.at(key) : nullptr,
        source.contains(key) ? &source.at(key) : nullptr);
    const std::lock_guard lock(mutex);
    if (is_written.value_or(false)) {
      records[key] = bridge::RecordOf(keys, key, back);
      if (++copied % 100 == 0) progress.Text(absl::StrCat("copying keys: ", copied, " of ", to_copy.size()));
      return;
    }
    failed.push_back(Cell(key));
    if (!is_written.ok()) failure = is_written.status();
  });
  if (!failed.empty()) {
    session.Note(absl::StrCat("copied ", copied, " of ", to_copy.size(), " keys, but not ", SomeNames(failed),
                              ". --except-keys leaves keys out"));
    failure.Update(absl::AbortedError("those keys have changed during the copy: run the command again"));
  }
  // If the command ends before this, its next run finds the copied keys equal and records them.
  failure.Update(bridge::WriteRecords(sides, records));
  return failure;
}

int MoveKeys(Session& session, const MoveKeysArguments& arguments) {
  if (arguments.consul.empty() || arguments.no_keys)
    return session.FailUsage(absl::InvalidArgumentError(
        "this command copies Consul's keys: pass --consul, and leave out --no-keys"));
  const absl::StatusOr<BridgeEnds> ends = OpenBridgeEnds(session, arguments, kMoveNeverStops);
  if (!ends.ok()) return session.FailUsage(ends.status());
  bridge::Sides sides = ends->sides();
  absl::Status status = ReadBothSides(&sides);
  // A new move has no copies yet, and --name says that the others are not meant.
  if (status.ok() && arguments.name.empty()) status = bridge::CheckMoveHasName(sides);
  absl::StatusOr<bridge::KeysOfMove> keys =
      status.ok() ? bridge::ReadKeysOfMove(sides, arguments.keys, /*needs_cairn=*/true) : status;
  if (!keys.ok()) return FailBridge(session, sides, keys.status());
  absl::StatusOr<bridge::KeyRecords> records = KeepKeys(arguments, &*keys);
  if (!records.ok()) return session.FailUsage(records.status());
  Differences to_copy, others;
  for (bridge::KeyDifference& one : bridge::CompareKeys(*keys)) {
    const bool is_copied =
        one.kind == bridge::KeyDifference::Kind::kChanged && one.in_cairn == arguments.back;
    (is_copied ? to_copy : others).push_back(std::move(one));
  }
  if (!arguments.dry_run) {
    status = ConfirmDoubtfulKeys(session, arguments, *keys, to_copy);
    if (!status.ok()) return session.Fail(status);
    status = CopyKeys(session, sides, *keys, arguments.back, to_copy, *std::move(records));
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
