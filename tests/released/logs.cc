#include "tests/released/logs.h"

#include <fstream>
#include <utility>

#include "common/check.h"
#include "storage/ports/coding.h"

namespace cairn::released {
namespace {

constexpr size_t kHeaderBytes = 16;

storage::MemoryStateEngineOptions WithoutFlushes() {
  storage::MemoryStateEngineOptions options;
  options.schedule = [](absl::AnyInvocable<void()> /*completion*/) {};
  return options;
}

void RunAtOnce(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
  work();
  done();
}

}  // namespace

Replayer::Replayer() : engine_(&disk_, WithoutFlushes()), checkpoints_(&checkpoint_disk_) {
  auto store = storage::Store::Open(storage::StoreOptions(), &engine_, &checkpoints_, RunAtOnce);
  CAIRN_CHECK(store.ok()) << store.status();
  store_ = *std::move(store);
}

uint32_t Replayer::Apply(const raft::Entry& entry) {
  storage::Outcome outcome;
  store_->Apply({&entry, 1}, &outcome);
  absl::Status committed = store_->Commit();
  while (storage::IsCommitUnderWay(committed)) committed = store_->Commit();
  CAIRN_CHECK(committed.ok()) << "entry " << entry.index << ": " << committed;
  return static_cast<uint32_t>(store_->state_hash());
}

absl::StatusOr<HashedLog> ReadLogFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return absl::NotFoundError("the file cannot be opened");
  HashedLog log;
  while (file.peek() != EOF) {
    char header[kHeaderBytes];
    if (!file.read(header, kHeaderBytes)) return absl::DataLossError("the file ends inside a header");
    log.hashes.push_back(storage::LoadLittle32(header));
    raft::Entry& entry = log.entries.emplace_back();
    entry.index = raft::LogIndex(log.entries.size());
    entry.term = raft::Term(storage::LoadLittle32(header + 4));
    entry.type = static_cast<raft::EntryType>(storage::LoadLittle32(header + 8));
    const uint32_t size_plus_one = storage::LoadLittle32(header + 12);
    if (size_plus_one == 0) continue;
    std::string payload(size_plus_one - 1, '\0');
    if (!file.read(payload.data(), size_plus_one - 1))
      return absl::DataLossError("the file ends inside an entry");
    entry.data = std::make_shared<const std::string>(std::move(payload));
  }
  return log;
}

absl::Status WriteLogFile(const std::string& path, const HashedLog& log) {
  std::ofstream file(path, std::ios::binary);
  for (size_t i = 0; i < log.entries.size(); ++i) {
    const raft::Entry& entry = log.entries[i];
    char header[kHeaderBytes];
    storage::StoreLittle32(header, log.hashes[i]);
    storage::StoreLittle32(header + 4, static_cast<uint32_t>(entry.term.value()));
    storage::StoreLittle32(header + 8, static_cast<uint32_t>(entry.type));
    storage::StoreLittle32(header + 12,
                           entry.data == nullptr ? 0 : static_cast<uint32_t>(entry.size_bytes() + 1));
    file.write(header, kHeaderBytes);
    if (entry.data != nullptr) file << *entry.data;
  }
  file.close();
  return file ? absl::OkStatus() : absl::UnavailableError("the file cannot be written");
}

}  // namespace cairn::released
