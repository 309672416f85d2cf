// Makes the state of a stopped member another than the log says, while every checksum of it holds: applies
// what its log has, but with another value of one key.
//
//   differ DATA_DIR KEY VALUE
//
// The member must have been killed with entries in its log that its state on the disk lacks, a put of KEY
// among them.
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "storage/disk/data_dir.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/mvcc/store.h"
#include "tests/engines/memory_blob_store.h"

namespace cairn {
namespace {

absl::Status Differ(const std::string& path, const std::string& key, const std::string& value) {
  absl::StatusOr<std::optional<storage::Identity>> identity = storage::PeekIdentity(path);
  if (!identity.ok()) return identity.status();
  if (!identity->has_value()) return absl::NotFoundError(path + " has never been used");
  const absl::StatusOr<std::unique_ptr<storage::DataDir>> directory =
      storage::DataDir::Open(path, **identity);
  if (!directory.ok()) return directory.status();

  storage::RocksDbLogStoreOptions log_options;
  log_options.path = path + "/raft";
  log_options.read_only = true;
  log_options.post = [](absl::AnyInvocable<void()> fn) { fn(); };
  const absl::StatusOr<std::unique_ptr<storage::RocksDbLogStore>> log =
      storage::RocksDbLogStore::Open(std::move(log_options));
  if (!log.ok()) return log.status();

  std::mutex mutex;
  std::condition_variable posted;
  std::deque<absl::AnyInvocable<void()>> posts;
  storage::RocksDbStateEngineOptions options;
  options.path = (*directory)->state_path((*log)->state_directory()) + "/db";
  options.post = [&](absl::AnyInvocable<void()> fn) {
    std::lock_guard lock(mutex);
    posts.push_back(std::move(fn));
    posted.notify_one();
  };
  const absl::StatusOr<std::unique_ptr<storage::RocksDbStateEngine>> engine =
      storage::RocksDbStateEngine::Open(std::move(options));
  if (!engine.ok()) return engine.status();
  storage::MemoryBlobDisk no_checkpoints;
  storage::MemoryBlobStore blobs(&no_checkpoints);
  const auto offload = [](absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
    work();
    done();
  };
  const absl::StatusOr<std::unique_ptr<storage::Store>> store =
      storage::Store::Open(storage::StoreOptions(), engine->get(), &blobs, offload);
  if (!store.ok()) return store.status();

  const raft::LogIndex begin = (*store)->applied_index() + 1;
  const raft::LogIndex end = (*log)->initial_hard_state().commit + 1;
  if (begin >= end) return absl::FailedPreconditionError("the state has everything that the log has");
  absl::StatusOr<std::vector<raft::Entry>> entries = (*log)->Entries(begin, end, SIZE_MAX);
  if (!entries.ok()) return entries.status();
  int changed = 0;
  for (raft::Entry& entry : *entries) {
    internal::CommandBatch batch;
    if (entry.type != raft::EntryType::kCommand || entry.data == nullptr) continue;
    if (!batch.ParseFromString(*entry.data)) return absl::DataLossError("an entry does not parse");
    for (internal::Command& command : *batch.mutable_commands()) {
      if (!command.has_put() || command.put().key() != key) continue;
      command.mutable_put()->set_value(value);
      entry.data = std::make_shared<const std::string>(batch.SerializeAsString());
      ++changed;
    }
  }
  if (changed == 0) return absl::NotFoundError("no put of " + key + " in what is to be applied");
  storage::Outcome outcome;
  (*store)->Apply(*entries, &outcome);
  if (absl::Status status = (*store)->Commit(); !status.ok()) return status;

  std::optional<absl::Status> flushed;
  (*engine)->Flush([&](absl::Status status) { flushed = std::move(status); });
  while (!flushed.has_value()) {
    std::unique_lock lock(mutex);
    posted.wait(lock, [&] { return !posts.empty(); });
    absl::AnyInvocable<void()> fn = std::move(posts.front());
    posts.pop_front();
    lock.unlock();
    fn();
  }
  return *flushed;
}

}  // namespace
}  // namespace cairn

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: differ DATA_DIR KEY VALUE\n";
    return 2;
  }
  const absl::Status status = cairn::Differ(argv[1], argv[2], argv[3]);
  if (!status.ok()) std::cerr << status.ToString() << '\n';
  return status.ok() ? 0 : 1;
}
