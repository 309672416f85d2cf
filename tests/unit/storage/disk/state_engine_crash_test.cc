// Power cuts under the state engine.
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "tests/unit/storage/disk/fault_fs.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

using Tables = std::array<std::map<std::string, std::string>, kFamilyCount>;

struct Operation {
  Family family;
  std::string key;
  std::optional<std::string> value;  // nullopt: delete
};

class StateCrashRun {
 public:
  StateCrashRun(uint64_t seed, bool lying_disk) : random_(seed), lying_disk_(lying_disk) {
    fs_ = std::make_shared<FaultFs>();
    env_ = NewFaultEnv(fs_);
  }

  // What was lost or torn, or nothing.
  std::optional<std::string> Run(int crashes) {
    if (auto problem = Open(/*create=*/true)) return problem;
    fs_->LieAboutSyncs(lying_disk_);
    for (int i = 0; i < crashes; ++i) {
      Work();
      fs_->CutPower();
      engine_.reset();
      while (loop_.waiting() > 0) loop_.RunOne();
      fs_->Crash(random_());
      if (auto problem = Open(/*create=*/false)) return problem;
      if (auto problem = Check()) return problem;
    }
    return std::nullopt;
  }

 private:
  std::optional<std::string> Open(bool create) {
    RocksDbStateEngineOptions options;
    options.path = directory_.path() + "/db";
    options.create = create;
    options.env = env_.get();
    options.post = loop_.post();
    options.memtable_bytes = 128 << 10;
    options.background_bytes_per_second = 1 << 30;
    auto engine = RocksDbStateEngine::Open(std::move(options));
    if (!engine.ok()) return absl::StrCat("does not open: ", engine.status().ToString());
    engine_ = *std::move(engine);
    return std::nullopt;
  }

  void Work() {
    flushed_ = writes_.size();
    for (uint64_t i = 20 + random_() % 200; i > 0; --i) {
      std::vector<Operation> write = NextWrite();
      auto batch = engine_->NewBatch();
      for (const Operation& op : write) {
        if (op.value) {
          batch->Put(op.family, op.key, *op.value);
        } else {
          batch->Delete(op.family, op.key);
        }
      }
      while (absl::IsUnavailable(engine_->Write(*batch))) {
        // Full for now: wait for a flush.
        bool flushed = false;
        engine_->Flush([&](absl::Status) { flushed = true; });
        loop_.RunUntil([&] { return flushed; });
      }
      writes_.push_back(std::move(write));
      if (random_() % 30 == 0) {
        engine_->Flush([this, upto = writes_.size()](absl::Status status) {
          if (status.ok()) flushed_ = std::max(flushed_, upto);
        });
      }
      if (random_() % 60 == 0) engine_->CompactRange(Family::kLease, "", "", [](absl::Status) {});
      while (random_() % 3 == 0 && loop_.waiting() > 0) loop_.RunOne();
    }
  }

  std::vector<Operation> NextWrite() {
    const std::string serial = absl::StrCat(absl::Dec(writes_.size() + 1, absl::kZeroPad8));
    std::vector<Operation> write;
    write.push_back({Family::kMeta, "applied", serial});
    write.push_back({Family::kEvents, serial, std::string(random_() % 3000, 'x')});
    for (uint64_t i = random_() % 3; i > 0; --i) {
      Operation op{Family::kLease, absl::StrCat("lease", random_() % 20), std::nullopt};
      if (random_() % 2 == 0) op.value = serial;
      write.push_back(std::move(op));
    }
    return write;
  }

  // The engine must be what the first k writes leave, for some k that covers the last completed flush.
  std::optional<std::string> Check() {
    std::string applied = "0";
    engine_->Get(Family::kMeta, "applied", ReadTier::kAll, &applied).IgnoreError();
    const size_t k = std::stoull(applied);
    if (k < flushed_ || k > writes_.size()) {
      return absl::StrCat("comes back at write ", k, ", flushed were ", flushed_, " of ", writes_.size());
    }
    writes_.resize(k);
    Tables expected;
    for (const std::vector<Operation>& write : writes_) {
      for (const Operation& op : write) {
        auto& table = expected[static_cast<size_t>(op.family)];
        if (op.value) {
          table[op.key] = *op.value;
        } else {
          table.erase(op.key);
        }
      }
    }
    for (Family family : {Family::kEvents, Family::kMeta, Family::kLease}) {
      std::map<std::string, std::string> found;
      auto scan = engine_->Scan(family, "", "");
      for (; scan->Valid(); scan->Next()) found.emplace(scan->key(), scan->value());
      if (!scan->status().ok()) return std::string(scan->status().message());
      if (found != expected[static_cast<size_t>(family)]) {
        return absl::StrCat("family ", static_cast<int>(family), " is not as of write ", k);
      }
    }
    return std::nullopt;
  }

  std::mt19937_64 random_;
  const bool lying_disk_;
  TempDir directory_;
  ManualLoop loop_;
  std::shared_ptr<FaultFs> fs_;
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<RocksDbStateEngine> engine_;
  std::vector<std::vector<Operation>> writes_;
  size_t flushed_ = 0;
};

TEST(StateEngineCrashTest, ComesBackAsOfOneEarlierWriteOverAllFamiliesNotBeforeTheLastFlush) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    auto problem = StateCrashRun(seed, false).Run(2);
    ASSERT_FALSE(problem) << "seed " << seed << ": " << *problem;
  }
}

// The proof that the test above can fail.
TEST(StateEngineCrashTest, CheckFindsTheLossOnADiskThatLiesAboutSyncs) {
  int found = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) found += StateCrashRun(seed, true).Run(2).has_value();
  EXPECT_GE(found, 2);
}

}  // namespace
}  // namespace cairn::storage
