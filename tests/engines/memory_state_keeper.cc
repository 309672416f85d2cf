#include "tests/engines/memory_state_keeper.h"

#include <xxhash.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/disk/snapshot_meta.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

constexpr size_t kRowHeaderBytes = 8;  // length of key and value

uint64_t Checksum(const std::string& content) { return XXH3_64bits(content.data(), content.size()); }

// A file holds rows of one family: both lengths, then the bytes. Its name begins with the family's number, so
// that files are in the order of the rows.
std::string FileName(Family family, size_t number) {
  char name[32];
  std::snprintf(name, sizeof name, "%d-%06zu", static_cast<int>(family), number);
  return name;
}

void AppendRow(std::string* content, std::string_view key, std::string_view value) {
  char header[kRowHeaderBytes];
  StoreLittle32(header, static_cast<uint32_t>(key.size()));
  StoreLittle32(header + 4, static_cast<uint32_t>(value.size()));
  content->append(header, sizeof header).append(key).append(value);
}

absl::Status FillFrom(std::string_view content, Family family, MemoryStateDisk* disk) {
  while (!content.empty()) {
    if (content.size() < kRowHeaderBytes) return absl::DataLossError("a row of the snapshot is cut short");
    const size_t key_size = LoadLittle32(content.data());
    const size_t value_size = LoadLittle32(content.data() + 4);
    content.remove_prefix(kRowHeaderBytes);
    if (content.size() < key_size + value_size) {
      return absl::DataLossError("a row of the snapshot is cut short");
    }
    disk->Fill(family, content.substr(0, key_size), content.substr(key_size, value_size));
    content.remove_prefix(key_size + value_size);
  }
  return absl::OkStatus();
}

class MemorySnapshotSource : public SnapshotSource {
 public:
  MemorySnapshotSource(SnapshotManifest manifest, std::vector<std::string> contents,
                       std::function<absl::Status()> fault)
      : manifest_(std::move(manifest)), contents_(std::move(contents)), fault_(std::move(fault)) {}

  const SnapshotManifest& manifest() const override { return manifest_; }
  absl::Status Read(size_t file, uint64_t offset, size_t bytes, std::string* out) override {
    if (fault_) {
      if (absl::Status status = fault_(); !status.ok()) return status;
    }
    if (file >= contents_.size() || offset > contents_[file].size()) {
      return absl::OutOfRangeError(absl::StrCat("no byte ", offset, " of file ", file));
    }
    *out = contents_[file].substr(offset, bytes);
    return absl::OkStatus();
  }

 private:
  const SnapshotManifest manifest_;
  const std::vector<std::string> contents_;
  const std::function<absl::Status()> fault_;
};

}  // namespace

class MemorySnapshotSink : public SnapshotSink {
 public:
  MemorySnapshotSink(MemoryStateHome* home, SnapshotManifest manifest, std::function<absl::Status()> fault)
      : home_(home), receiving_(home->receiving_), manifest_(std::move(manifest)), fault_(std::move(fault)) {}

  const SnapshotManifest& manifest() const { return manifest_; }
  bool superseded() const { return home_->receiving_ != receiving_; }

  std::vector<uint64_t> present() const override {
    std::vector<uint64_t> bytes(manifest_.files.size());
    if (superseded()) return bytes;
    for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = Content(i).size();
    return bytes;
  }

  absl::Status Write(size_t file, uint64_t offset, std::string_view bytes) override {
    if (superseded()) return Superseded();
    if (file >= manifest_.files.size()) return absl::InvalidArgumentError(absl::StrCat("no file ", file));
    const SnapshotFile& expected = manifest_.files[file];
    std::string& content = Content(file);
    if (offset != content.size() || bytes.size() > expected.bytes - offset) {
      return absl::InvalidArgumentError(absl::StrCat("bytes ", offset, " to ", offset + bytes.size(), " of ",
                                                     expected.name, ", which has ", content.size(), " of ",
                                                     expected.bytes));
    }
    if (fault_) {
      if (absl::Status status = fault_(); !status.ok()) return status;
    }
    content += bytes;
    if (content.size() < expected.bytes || Checksum(content) == expected.checksum) return absl::OkStatus();
    content.clear();
    return absl::DataLossError(absl::StrCat(expected.name, " does not match its checksum"));
  }

  absl::Status Finish() override {
    if (superseded()) return Superseded();
    for (size_t i = 0; i < manifest_.files.size(); ++i) {
      if (Content(i).size() == manifest_.files[i].bytes) continue;
      return absl::FailedPreconditionError(absl::StrCat(manifest_.files[i].name, " is not whole"));
    }
    return absl::OkStatus();
  }

 private:
  static absl::Status Superseded() {
    return absl::FailedPreconditionError("another snapshot is being received by now");
  }
  std::string& Content(size_t file) const { return home_->received_[manifest_.files[file].name].content; }

  MemoryStateHome* const home_;
  const uint64_t receiving_;
  const SnapshotManifest manifest_;
  const std::function<absl::Status()> fault_;
};

void MemoryStateHome::Crash(const std::function<size_t(size_t)>& keep) {
  for (auto& [directory, state] : states_) state->engine.Crash(keep(state->engine.unflushed_writes()));
  for (auto& [name, received] : received_) {
    if (received.content.size() < received.file.bytes) received.content.resize(keep(received.content.size()));
  }
}

std::vector<std::string> MemoryStateHome::state_directories() const {
  std::vector<std::string> names;
  for (const auto& [name, state] : states_) names.push_back(name);
  return names;
}

MemoryStateHome::State* MemoryStateHome::FindState(const std::string& directory) {
  auto at = states_.find(directory);
  return at == states_.end() ? nullptr : at->second.get();
}

absl::StatusOr<std::unique_ptr<MemoryStateKeeper>> MemoryStateKeeper::Open(MemoryStateHome* home,
                                                                           const std::string& directory,
                                                                           MemoryStateKeeperOptions options) {
  const std::string current = directory.empty() ? kFirstState : directory;
  std::erase_if(home->states_, [&](const auto& state) { return state.first != current; });
  std::unique_ptr<MemoryStateHome::State>& state = home->states_[current];
  if (state == nullptr) {
    if (!directory.empty()) return absl::FailedPreconditionError(absl::StrCat(directory, " is missing"));
    state = std::make_unique<MemoryStateHome::State>();
  }
  std::unique_ptr<MemoryStateKeeper> keeper(new MemoryStateKeeper(home, std::move(options)));
  absl::StatusOr<std::unique_ptr<Opened>> opened = keeper->OpenState(current);
  if (!opened.ok()) return opened.status();
  keeper->current_ = *std::move(opened);
  return keeper;
}

MemoryStateKeeper::MemoryStateKeeper(MemoryStateHome* home, MemoryStateKeeperOptions options)
    : home_(home), options_(std::move(options)) {}

MemoryStateKeeper::~MemoryStateKeeper() = default;

absl::StatusOr<std::unique_ptr<MemoryStateKeeper::Opened>> MemoryStateKeeper::OpenState(
    const std::string& directory) const {
  MemoryStateHome::State& state = *home_->states_.at(directory);
  auto opened = std::make_unique<Opened>();
  opened->directory = directory;
  opened->engine = std::make_unique<MemoryStateEngine>(&state.engine, options_.engine);
  opened->blobs = std::make_unique<MemoryBlobStore>(&state.blobs, options_.blob_fault);
  absl::StatusOr<std::unique_ptr<Store>> store = Store::Open(
      options_.store, opened->engine.get(), opened->blobs.get(), opened->offloads.Counting(options_.offload));
  if (!store.ok()) return store.status();
  opened->store = *std::move(store);
  return opened;
}

// --- Taking ---

void MemoryStateKeeper::TakeSnapshot(Taken done) {
  // Those who ask while one is being taken get the next: that one may be older than their call.
  waiting_.push_back(std::move(done));
  if (taking_.empty()) StartTaking();
}

void MemoryStateKeeper::StartTaking() {
  taking_ = std::exchange(waiting_, {});
  current_->engine->Flush(
      [this, alive = std::weak_ptr<bool>(alive_), take = ++takes_](const absl::Status& flushed) {
        if (alive.expired() || take != takes_) return;
        // On this thread, so that it is the state as of one write.
        FinishTaking(flushed.ok() ? Copy() : absl::StatusOr<std::shared_ptr<SnapshotSource>>(flushed));
      });
}

void MemoryStateKeeper::FinishTaking(absl::StatusOr<std::shared_ptr<SnapshotSource>> taken) {
  ++takes_;
  auto callers = std::make_shared<std::vector<Taken>>(std::exchange(taking_, {}));
  options_.offload([] {},
                   [alive = std::weak_ptr<bool>(alive_), callers, taken = std::move(taken)] {
                     for (Taken& done : *callers) {
                       if (alive.expired()) return;
                       done(taken);
                     }
                   });
  if (!waiting_.empty()) StartTaking();
}

absl::StatusOr<std::shared_ptr<SnapshotSource>> MemoryStateKeeper::Copy() {
  SnapshotManifest manifest;
  if (absl::Status status = DescribeState(*current_->engine, &manifest); !status.ok()) return status;
  manifest.id = options_.new_snapshot_id();
  std::vector<std::string> contents;
  for (Family family : {Family::kEvents, Family::kMeta, Family::kLease}) {
    size_t number = 0;
    bool open = false;
    auto rows = current_->engine->Scan(family, {}, {});
    for (; rows->Valid(); rows->Next()) {
      if (!open) {
        manifest.files.push_back({FileName(family, number++), 0, 0});
        contents.emplace_back();
      }
      AppendRow(&contents.back(), rows->key(), rows->value());
      open = contents.back().size() < options_.snapshot_file_bytes;
    }
  }
  for (size_t i = 0; i < contents.size(); ++i) {
    manifest.files[i].bytes = contents[i].size();
    manifest.files[i].checksum = Checksum(contents[i]);
  }
  return std::make_shared<MemorySnapshotSource>(std::move(manifest), std::move(contents),
                                                options_.read_fault);
}

// --- Receiving ---

void MemoryStateKeeper::Receive(const SnapshotManifest& manifest, Began done) {
  auto result = std::make_shared<absl::StatusOr<std::shared_ptr<SnapshotSink>>>();
  if (absl::Status status = CheckManifest(manifest); !status.ok()) {
    *result = status;
  } else {
    ++home_->receiving_;
    std::map<std::string, MemoryStateHome::ReceivedFile> files;
    for (const SnapshotFile& file : manifest.files) {
      MemoryStateHome::ReceivedFile& kept = files[file.name];
      kept.file = file;
      auto before = home_->received_.find(file.name);
      if (before != home_->received_.end() && before->second.file == file) {
        kept.content = std::move(before->second.content);
      }
      // Found by its checksum, as a file whose last bytes a crash took is.
      if (kept.content.size() == file.bytes && Checksum(kept.content) != file.checksum) kept.content.clear();
    }
    home_->received_ = std::move(files);
    *result = std::make_shared<MemorySnapshotSink>(home_, manifest, options_.write_fault);
  }
  options_.offload([] {},
                   [alive = std::weak_ptr<bool>(alive_), done = std::move(done), result]() mutable {
                     if (!alive.expired()) done(std::move(*result));
                   });
}

void MemoryStateKeeper::Load(std::shared_ptr<SnapshotSink> sink, Loaded done) {
  DropLoaded();
  auto received = std::static_pointer_cast<MemorySnapshotSink>(std::move(sink));
  auto opened = std::make_shared<absl::StatusOr<std::unique_ptr<Opened>>>();
  const std::string directory = NextDirectory();
  const std::weak_ptr<bool> alive = alive_;
  options_.offload(
      [this, alive, received, directory, opened] {
        if (alive.expired()) return;
        if (absl::Status status = received->Finish(); !status.ok()) {
          *opened = status;
        } else {
          *opened = OpenReceived(received->manifest(), directory);
        }
      },
      [this, alive, load = loads_, directory, opened, done = std::move(done)]() mutable {
        if (alive.expired()) return;
        if (!opened->ok()) {
          home_->states_.erase(directory);
          done(opened->status());
          return;
        }
        if (load != loads_) {
          Close(std::move(**opened));
          done(absl::AbortedError("another snapshot took its place"));
          return;
        }
        loaded_ = std::move(**opened);
        done(directory);
      });
}

absl::StatusOr<std::unique_ptr<MemoryStateKeeper::Opened>> MemoryStateKeeper::OpenReceived(
    const SnapshotManifest& manifest, const std::string& directory) const {
  std::unique_ptr<MemoryStateHome::State>& state = home_->states_[directory];
  state = std::make_unique<MemoryStateHome::State>();
  for (const SnapshotFile& file : manifest.files) {
    const int family = file.name.front() - '0';
    if (family < 0 || family >= kFamilyCount) {
      return absl::DataLossError(absl::StrCat(file.name, " is of no family of the state"));
    }
    const std::string& content = home_->received_.at(file.name).content;
    if (absl::Status status = FillFrom(content, static_cast<Family>(family), &state->engine); !status.ok()) {
      return status;
    }
  }
  absl::StatusOr<std::unique_ptr<Opened>> opened = OpenState(directory);
  if (!opened.ok()) return opened.status();
  if (absl::Status status = CheckLoaded(*(*opened)->store, manifest); !status.ok()) return status;
  return opened;
}

std::string MemoryStateKeeper::NextDirectory() const {
  uint64_t newest = 0;
  for (const auto& [name, state] : home_->states_) {
    uint64_t number = 0;
    if (absl::SimpleAtoi(name.substr(name.find('.') + 1), &number)) newest = std::max(newest, number);
  }
  return absl::StrCat("state.", newest + 1);
}

void MemoryStateKeeper::Switch() {
  CAIRN_CHECK(loaded_ != nullptr) << "no snapshot was loaded";
  DropReceived();
  Close(std::exchange(current_, std::move(loaded_)));
  if (!taking_.empty())
    FinishTaking(absl::AbortedError("another state took the place of the one to be copied"));
}

void MemoryStateKeeper::DropLoaded() {
  ++loads_;
  if (loaded_ != nullptr) Close(std::move(loaded_));
}

void MemoryStateKeeper::DropReceived() {
  home_->received_.clear();
  ++home_->receiving_;
}

// In a later turn, when those who were told to end have, and nothing on another thread uses it.
void MemoryStateKeeper::Close(std::unique_ptr<Opened> opened) {
  opened->store->SetOnBackgroundWork(nullptr);
  opened->store->SetOnPhysicallyCompacted(nullptr);
  options_.offload([] {},
                   [this, alive = std::weak_ptr<bool>(alive_),
                    opened = std::shared_ptr<Opened>(std::move(opened))]() mutable {
                     const OffloadCounter offloads = opened->offloads;
                     offloads.WhenIdle([this, alive, opened = std::move(opened)]() mutable {
                       const std::string directory = opened->directory;
                       opened.reset();
                       if (!alive.expired()) home_->states_.erase(directory);
                     });
                   });
}

}  // namespace cairn::storage
