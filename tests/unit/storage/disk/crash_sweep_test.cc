// Short runs of a member's storage, each repeated with the power cut at every single operation that changes
// the disk; then with an error, and with a full disk, at many of them; and with flipped bits.
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "storage/disk/file_util.h"
#include "tests/unit/storage/disk/crash_world.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

namespace fs = std::filesystem;

using Script = std::function<bool(CrashWorld&)>;

struct Scenario {
  const char* name;
  Script before;  // on a disk that works
  Script run;     // swept over, and the opening before it
};

bool Nothing(CrashWorld&) { return true; }
bool Started(CrashWorld& w) { return w.Append(30) && w.Apply(20); }
bool Flushed(CrashWorld& w) { return w.Append(100) && w.Apply(100) && w.Flush(); }

const std::vector<Scenario>& Runs() {
  static const std::vector<Scenario>& runs = *new std::vector<Scenario>{
      {"the start of a new member", Nothing,
       [](CrashWorld& w) { return w.Append(3) && w.Append(1) && w.Append(5); }},
      {"many appends that share syncs", Started,
       [](CrashWorld& w) { return w.AppendUnawaited(30) && w.Append(1); }},
      {"votes between appends", Started,
       [](CrashWorld& w) { return w.Vote(2) && w.Append(2) && w.Vote(3) && w.Append(2) && w.Vote(4); }},
      {"entries of another leader", Started,
       [](CrashWorld& w) { return w.ReplaceFrom(25) && w.Append(2) && w.ReplaceFrom(28); }},
      {"state written and flushed", Started,
       [](CrashWorld& w) { return w.Apply(25) && w.Flush() && w.Apply(30) && w.Flush(); }},
      {"appended, applied, flushed, by turns", Nothing,
       [](CrashWorld& w) {
         for (uint64_t i = 1; i <= 4; ++i) {
           if (!w.Append(20) || !w.Apply(20 * i) || !w.Flush()) return false;
         }
         return true;
       }},
      {"the log cut", Flushed, [](CrashWorld& w) { return w.Cut(50) && w.Append(3) && w.Cut(90); }},
      {"the whole log cut", Flushed, [](CrashWorld& w) { return w.Cut(100) && w.Append(3); }},
      {"cut and restarted", Flushed,
       [](CrashWorld& w) { return w.Cut(60) && w.Restart() && w.Append(2) && w.Cut(80) && w.Restart(); }},
      {"a restart", Flushed, [](CrashWorld& w) { return w.Restart() && w.Append(5); }},
      {"a restart with unflushed state", Started,
       [](CrashWorld& w) { return w.Apply(30) && w.Restart() && w.Append(5) && w.Restart(); }},
      {"compacted history removed", Flushed,
       [](CrashWorld& w) { return w.RemoveHistory() && w.Append(30) && w.Apply(130) && w.RemoveHistory(); }},
      {"a snapshot taken", Flushed, [](CrashWorld& w) { return w.TakeSnapshot() && w.Append(3); }},
      {"snapshots taken while writing", Flushed,
       [](CrashWorld& w) {
         return w.Append(20) && w.Apply(110) && w.TakeSnapshot() && w.Apply(120) && w.TakeSnapshot();
       }},
      {"half a snapshot received", Started, [](CrashWorld& w) { return w.ReceiveHalf(200) && w.Append(2); }},
      {"half a snapshot, a restart, the rest", Started,
       [](CrashWorld& w) { return w.ReceiveHalf(200) && w.Restart() && w.Install(200); }},
      {"a snapshot loaded and dropped", Started,
       [](CrashWorld& w) { return w.LoadAndDrop(200) && w.Append(2); }},
      {"a new member gets a snapshot", Nothing, [](CrashWorld& w) { return w.Install(200) && w.Append(3); }},
      {"a snapshot takes the place of state and log", Flushed,
       [](CrashWorld& w) { return w.Install(200) && w.Append(5) && w.Apply(205) && w.Flush(); }},
      {"two snapshots in a short time", Started,
       [](CrashWorld& w) { return w.Install(200) && w.Install(300) && w.Append(2); }},
      {"a snapshot over unsynced writes", Started,
       [](CrashWorld& w) { return w.AppendUnawaited(20) && w.Install(200) && w.Append(2); }},
      {"installed, applied, cut, restarted", Started,
       [](CrashWorld& w) {
         return w.Install(200) && w.Append(60) && w.Apply(260) && w.Flush() && w.Cut(250) && w.Restart() &&
                w.Append(1);
       }},
  };
  return runs;
}

class CrashSweepTest : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    home_ = new TempDir(MemoryDirectory());
    snapshots_ = new std::map<uint64_t, PreparedSnapshot>;
    for (uint64_t index : {200, 300}) {
      snapshots_->try_emplace(index, absl::StrCat(home_->path(), "/sender", index), index);
    }
  }
  static void TearDownTestSuite() {
    delete snapshots_;
    delete home_;
  }

  // A disk on which `run.before` was done, to be copied, and what that promised.
  void Prepare(const Scenario& run) {
    start_ = home_->path() + "/start";
    fs::remove_all(start_);
    CrashWorld world(start_, *snapshots_);
    ASSERT_TRUE(world.Open()) << world.open_status();
    ASSERT_TRUE(run.before(world)) << run.name;
    promises_ = world.promises();
  }

  std::unique_ptr<CrashWorld> World() {
    const std::string path = home_->path() + "/world";
    fs::remove_all(path);
    fs::copy(start_, path, fs::copy_options::recursive);
    return std::make_unique<CrashWorld>(path, *snapshots_, promises_);
  }

  // Of the run; `opening` of what it begins with.
  uint64_t Operations(const Scenario& run, uint64_t* opening) {
    auto world = World();
    EXPECT_TRUE(world->Open()) << world->open_status();
    *opening = world->fs().operations();
    EXPECT_TRUE(run.run(*world)) << run.name;
    world->Close();
    return world->fs().operations();
  }

  // The run under a fault of the disk, then a crash and a start on what is left: nothing that was promised
  // may be missing. `inject` is told the number of the operation from which on it is to act.
  void RunWithFault(const Scenario& run, uint64_t at,
                    const std::function<void(FaultFs& disk, uint64_t at)>& inject,
                    bool torn_sectors = false) {
    auto world = World();
    if (waits_for_room_) world->WaitForRoom();
    inject(world->fs(), at);
    if (world->Open()) run.run(*world);
    world->fs().CutPower();
    world->Close();
    world->fs().SetFault(nullptr);
    world->fs().SetReadFault(nullptr);
    world->fs().Crash(/*seed=*/at, torn_sectors);
    ASSERT_TRUE(world->Open()) << run.name << ", operation " << at << ": " << world->open_status();
    const auto broken = world->Check();
    ASSERT_FALSE(broken) << run.name << ", operation " << at << ": " << *broken;
  }

  // At every `stride`th operation of every run. The number of points.
  uint64_t Sweep(uint64_t stride, const std::function<void(FaultFs& disk, uint64_t at)>& inject,
                 bool torn_sectors = false) {
    uint64_t points = 0;
    for (const Scenario& run : Runs()) {
      Prepare(run);
      uint64_t opening = 0;
      const uint64_t operations = Operations(run, &opening);
      for (uint64_t at = opening + points % stride; at <= operations; at += stride, ++points) {
        RunWithFault(run, at, inject, torn_sectors);
        if (HasFatalFailure()) return points;
      }
    }
    return points;
  }

  static TempDir* home_;
  static std::map<uint64_t, PreparedSnapshot>* snapshots_;
  std::string start_;
  Promises promises_;
  bool waits_for_room_ = false;
};

TempDir* CrashSweepTest::home_ = nullptr;
std::map<uint64_t, PreparedSnapshot>* CrashSweepTest::snapshots_ = nullptr;

TEST_F(CrashSweepTest, ThePowerMayBeCutAtAnyOperation) {
  uint64_t points = 0;
  for (const Scenario& run : Runs()) {
    Prepare(run);
    uint64_t opening = 0;
    const uint64_t operations = Operations(run, &opening);
    // They open in a few ways only: the runs about a start sweep that, too.
    const bool about_start = std::string_view(run.name).find("start") != std::string_view::npos;
    for (uint64_t at = about_start ? 1 : opening; at <= operations; ++at, ++points) {
      RunWithFault(run, at, [](FaultFs& disk, uint64_t at) { disk.CutPowerAt(at); });
      if (HasFatalFailure()) return;
    }
  }
  std::cout << "crash points: " << points << " in " << Runs().size() << " runs\n";
  EXPECT_GE(Runs().size(), 20u);
  EXPECT_GE(points, 1000u);
}

// What was not synced is not only cut short: sectors of it read as zeros. The end of the log is cut off
// there, and that of RocksDB's list of files.
TEST_F(CrashSweepTest, ThePowerCutMayTearWhatWasNotSynced) {
  const uint64_t points =
      Sweep(11, [](FaultFs& disk, uint64_t at) { disk.CutPowerAt(at); }, /*torn_sectors=*/true);
  std::cout << "torn points: " << points << "\n";
}

// One operation fails; whatever the member makes of it, nothing that was promised is lost.
TEST_F(CrashSweepTest, AnyOperationMayFailOnce) {
  std::atomic<uint64_t> injected = 0;
  const uint64_t points = Sweep(11, [&injected](FaultFs& disk, uint64_t at) {
    // Shared, since FaultFs calls copies.
    const auto left = std::make_shared<std::atomic<uint64_t>>(at);
    disk.SetFault([&injected, left](FaultFs::Operation, const std::string&) {
      if (--*left != 0) return rocksdb::IOStatus::OK();
      ++injected;
      return rocksdb::IOStatus::IOError("injected");
    });
  });
  std::cout << "error points: " << points << ", errors: " << injected << "\n";
  EXPECT_GT(injected, 0u);
}

// A sector that cannot be read now, and can later: nothing may be thrown away for it.
TEST_F(CrashSweepTest, AnyReadMayFailOnce) {
  uint64_t points = 0;
  for (const Scenario& run : Runs()) {
    Prepare(run);
    uint64_t reads = 0;
    auto world = World();
    world->fs().SetReadFault([&reads](const std::string&) {
      ++reads;
      return rocksdb::IOStatus::OK();
    });
    ASSERT_TRUE(world->Open() && run.run(*world)) << run.name;
    world->Close();
    for (uint64_t at = 1 + points % 17; at <= reads; at += 17, ++points) {
      RunWithFault(run, at, [](FaultFs& disk, uint64_t at) {
        disk.SetReadFault([left = at](const std::string&) mutable {
          return left != 0 && --left == 0 ? rocksdb::IOStatus::IOError("injected") : rocksdb::IOStatus::OK();
        });
      });
      if (HasFatalFailure()) return;
    }
  }
  std::cout << "read error points: " << points << "\n";
  EXPECT_GE(points, 100u);
}

TEST_F(CrashSweepTest, TheDiskMayBeFullFromAnyOperationOn) {
  std::atomic<uint64_t> injected = 0;
  const uint64_t points = Sweep(13, [&injected](FaultFs& disk, uint64_t at) {
    disk.SetFault([&injected, &disk, at](FaultFs::Operation operation, const std::string&) {
      if (operation != FaultFs::Operation::kAppend || disk.operations() < at) return rocksdb::IOStatus::OK();
      ++injected;
      return rocksdb::IOStatus::NoSpace("injected");
    });
  });
  std::cout << "full-disk points: " << points << ", refused appends: " << injected << "\n";
  EXPECT_GT(injected, 0u);
}

// There is room again at once; while the log recovers, or soon after, the power is cut.
TEST_F(CrashSweepTest, ThePowerMayBeCutAfterAWriteOfTheLogFoundNoRoom) {
  waits_for_room_ = true;
  std::atomic<uint64_t> injected = 0;
  const uint64_t points = Sweep(13, [&injected](FaultFs& disk, uint64_t at) {
    // Shared, since FaultFs calls copies.
    const auto full = std::make_shared<std::atomic<bool>>(true);
    disk.SetFault([&injected, &disk, at, full](FaultFs::Operation operation, const std::string& path) {
      if (operation != FaultFs::Operation::kAppend || !path.ends_with(".log") || disk.operations() < at ||
          !full->exchange(false)) {
        return rocksdb::IOStatus::OK();
      }
      disk.CutPowerAt(1 + injected++ % 40);
      return rocksdb::IOStatus::NoSpace("injected");
    });
  });
  std::cout << "points of a disk with room again: " << points << ", refused writes: " << injected << "\n";
  EXPECT_GT(injected, 0u);
}

// A flipped bit on a disk at rest, in any file: found, or without any effect.
TEST_F(CrashSweepTest, AFlippedBitIsFoundOrHasNoEffect) {
  std::mt19937_64 random(1);
  const Scenario run = {"flushed", [](CrashWorld& w) { return Flushed(w) && w.WriteCheckpoint(); }, Nothing};
  Prepare(run);
  std::map<std::string, std::vector<std::string>> files;  // by kind
  for (const auto& entry : fs::recursive_directory_iterator(start_)) {
    if (!entry.is_regular_file() || entry.file_size() == 0) continue;
    const fs::path path = fs::relative(entry.path(), start_);
    const std::string name = path.filename().string();
    std::string kind = path.extension().string();
    if (path.parent_path().filename() == "index") kind = "checkpoint";
    if (name.starts_with("MANIFEST")) kind = "MANIFEST";
    if (name == "CURRENT") kind = name;
    if (name == "identity") kind = name;
    files[kind].push_back(path.string());
  }
  for (const std::string kind : {".sst", ".log", "MANIFEST", "CURRENT", "checkpoint", "identity"}) {
    ASSERT_FALSE(files[kind].empty()) << "no " << kind;
    constexpr uint64_t kFlips = 30;
    uint64_t refused = 0;
    for (uint64_t flip = 0; flip < kFlips; ++flip) {
      auto world = World();
      const std::string& file = files[kind][flip % files[kind].size()];
      const std::string path = home_->path() + "/world/" + file;
      std::string bytes = ReadFile(path).value();
      bytes[random() % bytes.size()] ^= static_cast<char>(1 << random() % 8);
      std::ofstream(path, std::ios::binary) << bytes;
      if (!world->Open()) {
        ++refused;
        continue;
      }
      const auto broken = world->Check();
      // An entry or a block that turns out not to be readable was found, too.
      ASSERT_FALSE(broken && broken->find("is another") != std::string::npos) << file << ": " << *broken;
      ASSERT_FALSE(broken && kind == "checkpoint") << file << ": " << *broken;
    }
    std::cout << "flipped bits in " << kind << ": " << kFlips << ", refused at the start: " << refused
              << "\n";
    if (kind == "checkpoint") {
      EXPECT_EQ(refused, 0u);  // it can be made anew
    } else if (kind != ".sst") {
      EXPECT_GT(refused, 0u);
    }
  }
}

}  // namespace
}  // namespace cairn::storage
