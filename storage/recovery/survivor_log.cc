#include "storage/recovery/survivor_log.h"

#include <filesystem>
#include <limits>
#include <optional>
#include <utility>

#include "storage/disk/lost_files.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/mvcc/state_rewrite.h"
#include "storage/recovery/inline_work.h"

namespace cairn::storage {
namespace {

struct FoundState {
  std::string directory;
  StateMeta meta;
};

std::optional<StateMeta> ReadMetaOf(const DataDir& directory, const std::string& name) {
  RocksDbStateEngineOptions options;
  options.path = directory.state_path(name) + "/db";
  options.read_only = true;
  options.post = kPostInline;
  const auto engine = RocksDbStateEngine::Open(std::move(options));
  if (!engine.ok()) return std::nullopt;
  const absl::StatusOr<StateMeta> meta = ReadSnapshotMeta(**engine);
  return meta.ok() ? std::optional(*meta) : std::nullopt;
}

// A crash during a catch-up leaves two states. Both hold only committed entries.
std::optional<FoundState> FindNewestState(const DataDir& directory) {
  std::optional<FoundState> newest;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path(), error)) {
    const std::string name = entry.path().filename();
    if (!name.starts_with("state.")) continue;
    const std::optional<StateMeta> meta = ReadMetaOf(directory, name);
    if (meta.has_value() && (!newest.has_value() || meta->index > newest->meta.index)) newest = {name, *meta};
  }
  return newest;
}

bool ContinuesState(const RocksDbLogStore& log, const StateMeta& state) {
  if (log.FirstIndex() > state.index + 1 || log.LastIndex() <= state.index) return false;
  const absl::StatusOr<raft::Term> term = log.TermAt(state.index);
  return term.ok() && *term == state.term;
}

}  // namespace

absl::StatusOr<SurvivorLog> OpenSurvivorLog(const DataDir& directory, const std::string& path,
                                            bool read_only) {
  RocksDbLogStoreOptions options;
  options.path = path;
  options.read_only = read_only;
  options.post = kPostInline;
  options.tail_bytes = std::numeric_limits<size_t>::max();
  absl::StatusOr<std::unique_ptr<RocksDbLogStore>> log = RocksDbLogStore::Open(options);
  if (log.ok()) {
    std::string state = (*log)->state_directory();
    const std::optional<StateMeta> meta = ReadMetaOf(directory, state);
    if (meta.has_value() && meta->index > (*log)->LastIndex())
      return SurvivorLog{nullptr, std::move(state), "its log ends before its state"};
    return SurvivorLog{*std::move(log), std::move(state), ""};
  }
  if (!absl::IsDataLoss(log.status()) && !IsFileGone(path + "/CURRENT")) return log.status();
  const std::optional<FoundState> state = FindNewestState(directory);
  if (!state.has_value()) return log.status();

  // Keep only the first sentence, because the advice after it is for a member that starts.
  const std::string message(log.status().message());
  SurvivorLog left{nullptr, state->directory, message.substr(0, message.find(". "))};
  options.salvages = options.read_only = true;
  auto salvaged = RocksDbLogStore::Open(options);
  if (salvaged.ok() && ContinuesState(**salvaged, state->meta)) left.log = *std::move(salvaged);
  if (left.log == nullptr && !state->meta.index) return log.status();  // Nothing is left to save.
  return left;
}

}  // namespace cairn::storage
