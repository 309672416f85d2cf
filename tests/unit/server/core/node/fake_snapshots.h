// A state keeper for tests that keeps nothing but snapshots: one to give, and the files that were received.
//
// Thread safety: none; the test's thread.
#ifndef CAIRN_TESTS_UNIT_SERVER_CORE_NODE_FAKE_SNAPSHOTS_H_
#define CAIRN_TESTS_UNIT_SERVER_CORE_NODE_FAKE_SNAPSHOTS_H_

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/check.h"
#include "server/loop/ports.h"
#include "storage/mvcc/state_keeper.h"

namespace cairn::server {

// By name.
using FakeFiles = std::map<std::string, std::string>;

inline uint64_t FakeChecksum(const std::string& content) { return std::hash<std::string>()(content); }

class FakeSnapshotSource final : public storage::SnapshotSource {
 public:
  FakeSnapshotSource(uint64_t id, raft::LogIndex index, FakeFiles files) : files_(std::move(files)) {
    manifest_.id = id;
    manifest_.meta.index = index;
    manifest_.meta.term = raft::Term(1);
    for (const auto& [name, content] : files_) {
      manifest_.files.push_back({name, content.size(), FakeChecksum(content)});
    }
  }

  const storage::SnapshotManifest& manifest() const override { return manifest_; }
  absl::Status Read(size_t file, uint64_t offset, size_t bytes, std::string* out) override {
    if (!failure.ok()) return failure;
    *out = files_.at(manifest_.files.at(file).name).substr(offset, bytes);
    if (damage) (*out)[0] ^= 1;
    damage = false;
    return absl::OkStatus();
  }

  uint64_t ReplacedBytes() const override { return replaced_bytes; }

  uint64_t replaced_bytes = 0;
  absl::Status failure;
  bool damage = false;  // of the next part

 private:
  const FakeFiles files_;
  storage::SnapshotManifest manifest_;
};

class FakeSnapshotKeeper final : public storage::StateKeeper {
 public:
  explicit FakeSnapshotKeeper(Loop& loop) : loop_(loop) {}

  // --- For the test ---
  std::shared_ptr<FakeSnapshotSource> to_give;
  absl::Status take_failure;
  absl::Status write_failure;
  int taken = 0;
  int loaded = 0;
  int dropped = 0;
  FakeFiles received;  // a crash of the process leaves it

  // --- StateKeeper ---
  storage::Store& store() override {
    CAIRN_CHECK(false) << "there is no store";
    std::abort();
  }
  void TakeSnapshot(Taken done) override {
    ++taken;
    loop_.Post([this, done = std::move(done)]() mutable {
      if (!take_failure.ok()) return done(take_failure);
      done(std::shared_ptr<storage::SnapshotSource>(to_give));
    });
  }
  void Receive(const storage::SnapshotManifest& manifest, Began done) override {
    std::erase_if(received, [&](const auto& file) {
      return std::none_of(
          manifest.files.begin(), manifest.files.end(), [&](const storage::SnapshotFile& wanted) {
            return wanted.name == file.first &&
                   (file.second.size() < wanted.bytes || FakeChecksum(file.second) == wanted.checksum);
          });
    });
    loop_.Post([this, manifest, done = std::move(done)]() mutable {
      done(std::shared_ptr<storage::SnapshotSink>(std::make_shared<Sink>(*this, std::move(manifest))));
    });
  }
  void Load(std::shared_ptr<storage::SnapshotSink> sink, Loaded done) override {
    sink.reset();
    loop_.Post([this, done = std::move(done)]() mutable {
      ++loaded;
      done(std::string("state.2"));
    });
  }
  void Switch() override {}
  void DropLoaded() override { ++dropped; }
  void DropReceived() override { received.clear(); }

 private:
  class Sink final : public storage::SnapshotSink {
   public:
    Sink(FakeSnapshotKeeper& keeper, storage::SnapshotManifest manifest)
        : keeper_(keeper), manifest_(std::move(manifest)) {}
    std::vector<uint64_t> present() const override {
      std::vector<uint64_t> bytes;
      for (const storage::SnapshotFile& file : manifest_.files) {
        const auto at = keeper_.received.find(file.name);
        bytes.push_back(at == keeper_.received.end() ? 0 : at->second.size());
      }
      return bytes;
    }
    absl::Status Write(size_t file, uint64_t offset, std::string_view bytes) override {
      if (!keeper_.write_failure.ok()) return keeper_.write_failure;
      const storage::SnapshotFile& wanted = manifest_.files.at(file);
      std::string& content = keeper_.received[wanted.name];
      CAIRN_CHECK(offset == content.size()) << offset << " after " << content.size();
      content.append(bytes);
      if (content.size() < wanted.bytes || FakeChecksum(content) == wanted.checksum) return absl::OkStatus();
      content.clear();
      return absl::DataLossError("the checksum is another");
    }
    absl::Status Finish() override {
      for (size_t i = 0; i < manifest_.files.size(); ++i) {
        if (present()[i] != manifest_.files[i].bytes) return absl::FailedPreconditionError("not whole");
      }
      return absl::OkStatus();
    }

   private:
    FakeSnapshotKeeper& keeper_;
    const storage::SnapshotManifest manifest_;
  };

  Loop& loop_;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_CORE_NODE_FAKE_SNAPSHOTS_H_
