// The state keeper on directories with RocksDB.
//
//   <data-dir>/state.N/      the current state: db/ (RocksDB) and index/ (index checkpoints)
//   <data-dir>/snapshots/    copies being sent: one RocksDB checkpoint each, hard links for the most part
//   <data-dir>/received/     files of the snapshot that is being received
//
// Load makes state.N+1/ of received/ by hard links, so that a crash before the switch loses none of what was
// received; RocksDB never writes to a table it has finished.
//
// Thread safety: as StateKeeper. One thread of the keeper's own copies, checks and loads, at low priority; a
//                second one removes.
// Lifetime:      sources and sinks may outlive the keeper; their files go with the next start.
// Survives a crash: as StateKeeper. What no log names, and copies, are removed at the next opening.
#ifndef CAIRN_STORAGE_DISK_ROCKSDB_STATE_KEEPER_H_
#define CAIRN_STORAGE_DISK_ROCKSDB_STATE_KEEPER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/held_directory.h"
#include "common/worker_pool.h"
#include "rocksdb/env.h"
#include "storage/disk/directory_remover.h"
#include "storage/disk/file_blob_store.h"
#include "storage/disk/file_snapshot.h"
#include "storage/disk/offload_counter.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/mvcc/state_keeper.h"

namespace cairn::storage {

struct RocksDbStateKeeperOptions {
  HeldDirectory data_dir;
  StoreOptions store;
  // `path` and `create` are filled in; `env` and `post` are the keeper's too.
  RocksDbStateEngineOptions engine;
  OffloadFn offload;  // the stores'
  std::function<uint64_t()> new_snapshot_id;
  uint64_t removed_bytes_per_second = 512 << 20;
};

class RocksDbStateKeeper : public StateKeeper {
 public:
  // Opens the state in `directory`, or with `create` makes it. Blocks while it loads.
  static absl::StatusOr<std::unique_ptr<RocksDbStateKeeper>> Open(const std::string& directory, bool create,
                                                                  RocksDbStateKeeperOptions options);
  ~RocksDbStateKeeper() override;

  Store& store() override { return *current_->store; }
  void TakeSnapshot(Taken done) override;
  void Receive(const SnapshotManifest& manifest, Began done) override;
  void Load(std::shared_ptr<SnapshotSink> sink, Loaded done) override;
  void Switch() override;
  void DropLoaded() override;
  void DropReceived() override;

  // Runs `work` off the loop, and then `done` on it. The current engine stays open until then.
  void UseEngine(std::function<void(const RocksDbStateEngine&)> work, absl::AnyInvocable<void()> done);
  // Both are valid until the next Switch().
  const RocksDbStateEngine& engine() const { return *current_->engine; }
  const HeldDirectory& held_database() const { return current_->database; }

 private:
  // A state directory in use.
  struct Opened {
    std::string name;
    HeldDirectory directory;
    HeldDirectory database;
    HeldDirectory index;
    std::unique_ptr<RocksDbStateEngine> engine;
    std::unique_ptr<FileBlobStore> blobs;
    std::unique_ptr<Store> store;
    OffloadCounter offloads;  // of the store
  };

  explicit RocksDbStateKeeper(RocksDbStateKeeperOptions options);

  std::string PathOf(const std::string& directory) const {
    return options_.data_dir.path() + "/" + directory;
  }
  rocksdb::Env* env() const;
  void StartTaking();
  void Close(std::unique_ptr<Opened> opened);

  // Any thread, blocking.
  absl::StatusOr<std::unique_ptr<Opened>> OpenState(const std::string& name, const HeldDirectory& directory,
                                                    bool create) const;
  std::string NextDirectory();
  absl::StatusOr<std::shared_ptr<SnapshotSource>> Copy(const RocksDbStateEngine& engine, uint64_t id);
  absl::StatusOr<std::unique_ptr<Opened>> OpenReceived(FileSnapshotSink* sink, const std::string& name);

  const RocksDbStateKeeperOptions options_;
  const std::shared_ptr<DirectoryRemover> remover_;

  // The core loop's.
  std::unique_ptr<Opened> current_;
  std::unique_ptr<Opened> loaded_;
  uint64_t loads_ = 0;          // counts Load and DropLoaded: what comes late is dropped
  std::vector<Taken> waiting_;  // for the next snapshot
  std::vector<Taken> callers_;  // of the one that is being taken: never the worker's, they may hold a call
  bool taking_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // what was begun may end too late
  std::shared_ptr<SinkTurn> receiving_ = std::make_shared<SinkTurn>();

  std::atomic<bool> ending_{false};
  ChecksumCache checksums_;        // the worker's
  uint64_t newest_directory_ = 0;  // the worker's: the number in its name
  WorkerPool worker_;              // last: its work uses the rest
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_ROCKSDB_STATE_KEEPER_H_
