#include "server/api/zookeeper/sweeper.h"

#include <utility>
#include <vector>

#include "storage/tables/zookeeper/node_writes.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"

namespace cairn::zookeeper {
namespace {

constexpr absl::Duration kSweepPeriod = absl::Seconds(10);
constexpr absl::Duration kPauseBetweenSlices = absl::Milliseconds(2);
constexpr size_t kMarksPerSlice = 256;
constexpr size_t kPathBytesPerSlice = 256 << 10;
constexpr int kMaxSliceDiskWaits = 3;

}  // namespace

Sweeper::Sweeper(server::Kernel& kernel, const Caller& member, std::function<int64_t()> unix_ms)
    : kernel_(kernel), member_(member), unix_ms_(std::move(unix_ms)) {
  Pause();
}

void Sweeper::Pause() {
  lifetime_.Restart();
  timer_ = kernel_.loop().After(kSweepPeriod, [this] { SweepSlice(std::string(kSweepPrefix), 0); });
}

void Sweeper::SweepSlice(const std::string& from, int disk_waits) {
  // The next sweep also starts if a replaced store never reports its read.
  Pause();
  if (kernel_.leader() != kernel_.self()) return;
  internal::ZooKeeperCommand command;
  internal::ZooKeeperCommand::Sweep& sweep = *command.mutable_sweep();
  sweep.set_unix_ms(unix_ms_());
  std::string next;
  const auto read = [&](storage::TableReader& tables) {
    size_t marks = 0;
    size_t bytes = 0;
    tables.VisitKeysFrom(storage::Space::kSystem, kSweepPrefix, from, [&](std::string_view key) {
      if (++marks > kMarksPerSlice || bytes > kPathBytesPerSlice) {
        next = key;
        return false;
      }
      bytes += key.size();
      const std::string_view path = key.substr(kSweepPrefix.size());
      if (IsDue(tables, path, sweep.unix_ms())) sweep.add_paths()->assign(path);
      return true;
    });
  };
  std::function<void()> wake;
  if (disk_waits < kMaxSliceDiskWaits)
    wake = lifetime_.Guard([this, from, disk_waits] { SweepSlice(from, disk_waits + 1); });
  if (!kernel_.ReadTables(member_, read, std::move(wake)).ok()) return;
  auto go_on = lifetime_.Guard([this, next](const storage::Result& /*result*/) {
    if (next.empty()) return;
    timer_ = kernel_.loop().After(kPauseBetweenSlices, [this, next] { SweepSlice(next, 0); });
  });
  if (sweep.paths().empty()) return go_on(storage::Result());
  kernel_.Propose(member_, storage::CommandOf(command), std::move(go_on));
}

}  // namespace cairn::zookeeper
