// The log and the state have separate databases. In a shared one, an unsynced write of the state would wait
// behind the log's sync.
#include "storage/disk/member_storage.h"

#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/state_record.h"

namespace cairn::storage {
namespace {

bool IsDatabase(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path + "/CURRENT", error);
}

constexpr const char* kReplaceIt =
    "Replace this member from a healthy one (cairn member replace) and give the new one an empty directory; "
    "if it is the only one, restore a backup";

// Each may be sound, and yet one of them older than the other can do with.
absl::Status CheckTogether(const RocksDbLogStore& log, const Store& state) {
  const raft::LogIndex applied = state.applied_index();
  if (applied <= log.LastIndex() && applied + 1 >= log.FirstIndex()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the state stands at entry ", applied.value(), ", the log has entries ", log.FirstIndex().value(),
      " to ", log.LastIndex().value(),
      ": the disk lost data that was synced, or a part of the directory is an older copy. ", kReplaceIt));
}

// Whether the log still has what follows a state from before its list of files was damaged.
absl::Status CheckEarlier(const StateEngine& state, raft::LogIndex log_begins) {
  std::string bytes;
  StateRecord record;
  absl::Status status = state.Get(Family::kMeta, kStateKey, ReadTier::kAll, &bytes);
  if (status.ok()) status = DecodeStateRecord(bytes, &record);
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  if (record.applied_index + 1 >= log_begins.value()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the end of the state's list of files is damaged; before it the state stood at entry ",
      record.applied_index, ", and the log begins at ", log_begins.value(), ". Nothing has been changed"));
}

}  // namespace

absl::StatusOr<MemberStorage> OpenMemberStorage(MemberStorageOptions options) {
  MemberStorage storage;
  absl::StatusOr<std::unique_ptr<DataDir>> directory = options.held.valid()
                                                           ? DataDir::Open(options.held, options.identity)
                                                           : DataDir::Open(options.path, options.identity);
  if (!directory.ok()) return directory.status();
  storage.directory = *std::move(directory);
  if (absl::Status status = storage.directory->CheckOutdated(); !status.ok()) return status;
  const bool is_new = storage.directory->is_new();

  options.log.path = storage.directory->raft_path();
  options.log.create = is_new;
  options.log.find_other_loss = [opened = storage.directory.get()] { return opened->FindLostIdentity(); };
  options.keeper.engine.find_other_loss = options.log.find_other_loss;
  options.log.is_displaced = [log = storage.directory->held_log()] { return log.IsDisplaced(); };
  if (!is_new && !IsDatabase(options.log.path)) return MissingPart(options.log.path);
  absl::StatusOr<std::unique_ptr<RocksDbLogStore>> log = RocksDbLogStore::Open(std::move(options.log));
  if (!log.ok()) return log.status();
  storage.log = *std::move(log);

  const std::string state = is_new ? kFirstState : storage.log->state_directory();
  const std::string database = storage.directory->state_path(state) + "/db";
  if (!is_new && (state.empty() || !IsDatabase(database))) return MissingPart(database);
  // Before anything is opened, so that no name is taken that a crash left behind.
  if (absl::Status status = storage.directory->RemoveOtherStates(state); !status.ok()) return status;
  options.keeper.data_dir = storage.directory->held();
  options.keeper.store.self = storage.directory->identity().member_id.value();
  options.keeper.store.database_id = storage.directory->identity().incarnation_id;
  options.keeper.engine.accept_earlier = [begins = storage.log->FirstIndex()](const StateEngine& earlier) {
    return CheckEarlier(earlier, begins);
  };
  absl::StatusOr<std::unique_ptr<RocksDbStateKeeper>> keeper =
      RocksDbStateKeeper::Open(state, is_new, std::move(options.keeper));
  // Wherever a start meets the damage: in the list of files, a table, an event or what refers to one.
  if (absl::IsDataLoss(keeper.status())) {
    return absl::DataLossError(
        absl::StrCat(keeper.status().message(), ". The state is damaged. ", kReplaceIt));
  }
  if (!keeper.ok()) return keeper.status();
  storage.keeper = *std::move(keeper);
  if (absl::Status status = CheckTogether(*storage.log, storage.keeper->store()); !status.ok()) return status;

  if (is_new) {
    if (absl::Status status = storage.log->SetStateDirectory(state); !status.ok()) return status;
    if (absl::Status status = storage.directory->FinishFirstStart(); !status.ok()) return status;
  }
  absl::StatusOr<DirectoryStart> start = storage.log->BeginStart(options.start_token);
  if (!start.ok()) return start.status();
  storage.start = *start;
  return storage;
}

}  // namespace cairn::storage
