// Applies a log to an empty state in memory, and compares the state hash with that of the build that wrote
// the log. It finds every change of what a command does or stores.
//
//   replay PATH...                  PATH is a stopped member's data directory, or a log file (logs.h)
//   replay --export DATA_DIR FILE   also writes the directory's log, with the hash after each entry
//
// A data directory has only its final hash, so only a log file can name the first entry that differs.
// Exit code: 0 if all hashes are equal, 1 if not, 2 for wrong arguments.
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/mvcc/state_rewrite.h"
#include "tests/released/logs.h"

namespace cairn::released {
namespace {

absl::Status EffectChanged(const std::string& where, const std::string& details) {
  return absl::DataLossError(
      absl::StrCat(where, ": the effect of a command has changed (", details,
                   "). Keep the old effect below a new feature level: see "
                   "docs/internals/hacking.md, \"Changing what a log command does\"."));
}

// Returns the kinds of an entry's commands.
std::string KindsOf(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kConfChange) return "a change of Raft's configuration";
  internal::CommandBatch batch;
  if (entry.data == nullptr || !batch.ParseFromString(*entry.data)) return "no command";
  std::vector<std::string> kinds;
  for (const internal::Command& command : batch.commands()) {
    const auto* field = internal::Command::descriptor()->FindFieldByNumber(command.request_case());
    kinds.emplace_back(field == nullptr ? "unknown" : field->name());
  }
  return absl::StrCat("commands: ", absl::StrJoin(kinds, ", "));
}

absl::StatusOr<HashedLog> ReplayFile(const std::string& path) {
  absl::StatusOr<HashedLog> log = ReadLogFile(path);
  if (!log.ok()) return log;
  Replayer replayer;
  for (size_t i = 0; i < log->entries.size(); ++i) {
    const raft::Entry& entry = log->entries[i];
    if (replayer.Apply(entry) != log->hashes[i]) {
      return EffectChanged(absl::StrCat("entry ", entry.index.value()), KindsOf(entry));
    }
  }
  return log;
}

absl::StatusOr<HashedLog> ReplayDirectory(const std::string& path) {
  const auto run_at_once = [](absl::AnyInvocable<void()> work) { work(); };
  storage::RocksDbLogStoreOptions log_options;
  log_options.path = path + "/raft";
  log_options.read_only = true;
  log_options.post = run_at_once;
  const auto stored_log = storage::RocksDbLogStore::Open(std::move(log_options));
  if (!stored_log.ok()) return stored_log.status();

  storage::RocksDbStateEngineOptions state_options;
  state_options.path = absl::StrCat(path, "/", (*stored_log)->state_directory(), "/db");
  state_options.read_only = true;
  state_options.post = run_at_once;
  const auto stored_state = storage::RocksDbStateEngine::Open(std::move(state_options));
  if (!stored_state.ok()) return stored_state.status();
  const absl::StatusOr<storage::StateMeta> expected = storage::ReadSnapshotMeta(**stored_state);
  if (!expected.ok()) return expected.status();

  HashedLog log;
  absl::Status status;
  const absl::Status scanned = (*stored_log)->Scan([&](const absl::StatusOr<raft::Entry>& entry) {
    status.Update(entry.status());
    if (entry.ok() && entry->index <= expected->index) log.entries.push_back(*entry);
  });
  status.Update(scanned);
  if (!status.ok()) return status;
  if (log.entries.size() != expected->index.value()) {
    return absl::FailedPreconditionError("the log no longer has all entries of the state");
  }

  Replayer replayer;
  for (const raft::Entry& entry : log.entries) log.hashes.push_back(replayer.Apply(entry));
  if (replayer.store().state_hash() != expected->state_hash) {
    return EffectChanged(absl::StrCat("one of the entries 1 to ", expected->index.value()),
                         absl::StrCat("the state hash is ", absl::Hex(replayer.store().state_hash()),
                                      " and was ", absl::Hex(expected->state_hash)));
  }
  return log;
}

bool Report(const std::string& path, const absl::StatusOr<HashedLog>& log) {
  if (log.ok()) {
    std::cout << path << ": " << log->entries.size() << " entries have their recorded effect\n";
  } else {
    std::cerr << path << ": " << log.status().message() << '\n';
  }
  return log.ok();
}

int Main(const std::vector<std::string>& arguments) {
  if (arguments.size() == 3 && arguments[0] == "--export") {
    const absl::StatusOr<HashedLog> log = ReplayDirectory(arguments[1]);
    if (!Report(arguments[1], log)) return 1;
    const absl::Status written = WriteLogFile(arguments[2], *log);
    return written.ok() || Report(arguments[2], written) ? 0 : 1;
  }
  if (arguments.empty() || arguments[0].starts_with('-')) {
    std::cerr << "usage: replay PATH...\n       replay --export DATA_DIR FILE\n";
    return 2;
  }
  bool equal = true;
  for (const std::string& path : arguments) {
    equal &= Report(path, std::filesystem::is_directory(path) ? ReplayDirectory(path) : ReplayFile(path));
  }
  return equal ? 0 : 1;
}

}  // namespace
}  // namespace cairn::released

int main(int argc, char** argv) { return cairn::released::Main({argv + 1, argv + argc}); }
