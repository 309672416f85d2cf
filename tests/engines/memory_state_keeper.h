// The state keeper in memory, for simulation: a home that outlives the process as a disk does, with several
// state directories, and the keeper on top of it.
//
// Thread safety: none; everything on the simulator's thread.
// Survives a crash: each state directory as MemoryStateDisk says; whole received files; of one that was being
//                   received some first part. Which directory is current stands in MemoryLogDisk.
#ifndef CAIRN_TESTS_ENGINES_MEMORY_STATE_KEEPER_H_
#define CAIRN_TESTS_ENGINES_MEMORY_STATE_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/disk/offload_counter.h"
#include "storage/mvcc/state_keeper.h"
#include "tests/engines/memory_blob_store.h"
#include "tests/engines/memory_state_engine.h"

namespace cairn::storage {

// The part of a member's disk that holds its state.
class MemoryStateHome {
 public:
  struct State {
    MemoryStateDisk engine;
    MemoryBlobDisk blobs;
  };

  // After the keeper is gone. `keep` says how many of so many unflushed writes, or of so many bytes of a file
  // that was being received, stay.
  void Crash(const std::function<size_t(size_t)>& keep);

  std::vector<std::string> state_directories() const;
  // nullptr: there is none.
  State* FindState(const std::string& directory);

 private:
  friend class MemoryStateKeeper;
  friend class MemorySnapshotSink;

  struct ReceivedFile {
    SnapshotFile file;
    std::string content;  // whole and verified when it has all bytes
  };

  std::map<std::string, std::unique_ptr<State>> states_;
  std::map<std::string, ReceivedFile> received_;
  uint64_t receiving_ = 0;  // counts Receive: a sink of an earlier one is of no use
};

struct MemoryStateKeeperOptions {
  StoreOptions store;
  MemoryStateEngineOptions engine;           // `schedule` also decides when snapshots are taken
  std::function<absl::Status()> blob_fault;  // as for MemoryBlobStore
  std::function<absl::Status()>
      write_fault;  // optional: the result of each SnapshotSink::Write, as a full disk
  std::function<absl::Status()> read_fault;  // optional: the result of each SnapshotSource::Read
  OffloadFn offload;                         // the store's, and the keeper's own work
  std::function<uint64_t()> new_snapshot_id;
  size_t snapshot_file_bytes = 16 << 10;  // a file of a snapshot ends with the row that reaches this
};

class MemoryStateKeeper : public StateKeeper {
 public:
  // Opens the state in `directory`, as the log names it (empty in a new log: the first is made), and drops
  // all others. `home` must outlive the keeper.
  static absl::StatusOr<std::unique_ptr<MemoryStateKeeper>> Open(MemoryStateHome* home,
                                                                 const std::string& directory,
                                                                 MemoryStateKeeperOptions options);
  ~MemoryStateKeeper() override;

  Store& store() override { return *current_->store; }
  void TakeSnapshot(Taken done) override;
  void Receive(const SnapshotManifest& manifest, Began done) override;
  void Load(std::shared_ptr<SnapshotSink> sink, Loaded done) override;
  void Switch() override;
  void DropLoaded() override;
  void DropReceived() override;

 private:
  // A state directory in use.
  struct Opened {
    std::string directory;
    std::unique_ptr<MemoryStateEngine> engine;
    std::unique_ptr<MemoryBlobStore> blobs;
    std::unique_ptr<Store> store;
    OffloadCounter offloads;  // of the store
  };

  MemoryStateKeeper(MemoryStateHome* home, MemoryStateKeeperOptions options);

  absl::StatusOr<std::unique_ptr<Opened>> OpenState(const std::string& directory) const;
  void StartTaking();
  void FinishTaking(absl::StatusOr<std::shared_ptr<SnapshotSource>> taken);
  absl::StatusOr<std::shared_ptr<SnapshotSource>> Copy();
  absl::StatusOr<std::unique_ptr<Opened>> OpenReceived(const SnapshotManifest& manifest,
                                                       const std::string& directory) const;
  std::string NextDirectory() const;
  void Close(std::unique_ptr<Opened> opened);

  MemoryStateHome* const home_;
  const MemoryStateKeeperOptions options_;
  std::unique_ptr<Opened> current_;
  std::unique_ptr<Opened> loaded_;
  uint64_t loads_ = 0;          // counts Load and DropLoaded: what comes late is dropped
  std::vector<Taken> waiting_;  // for the next snapshot
  std::vector<Taken> taking_;   // for the one that is being taken
  uint64_t takes_ = 0;          // counts them: one of a former state that comes late is dropped
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // what was begun may end too late
};

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_ENGINES_MEMORY_STATE_KEEPER_H_
