#include "server/api/metrics/process_stats.h"

#include <fcntl.h>
#include <unistd.h>

#include "absl/time/clock.h"
#include "gmock/gmock.h"

namespace cairn::server {
namespace {

TEST(ProcessStatsTest, TellsOfThisProcess) {
  const std::optional<ProcessStats> stats = ReadProcessStats();
  ASSERT_TRUE(stats.has_value());
  EXPECT_GT(stats->resident_bytes, 1u << 20);
  EXPECT_GT(stats->virtual_bytes, stats->resident_bytes);
  EXPECT_GE(stats->threads, 1u);
  EXPECT_GE(stats->max_open_files, stats->open_files);
  const double now = absl::ToDoubleSeconds(absl::Now() - absl::UnixEpoch());
  EXPECT_LT(stats->start_time_unix_s, now + 2);
  EXPECT_GT(stats->start_time_unix_s, now - 3600);
}

TEST(ProcessStatsTest, CountsOpenFiles) {
  const uint64_t before = ReadProcessStats()->open_files;
  const int file = open("/dev/null", O_RDONLY);
  EXPECT_EQ(ReadProcessStats()->open_files, before + 1);
  close(file);
  EXPECT_EQ(ReadProcessStats()->open_files, before);
}

TEST(DiskSpaceTest, IsThatOfThePath) {
  const std::optional<DiskSpace> space = ReadDiskSpace("/");
  ASSERT_TRUE(space.has_value());
  EXPECT_GT(space->total_bytes, 0u);
  EXPECT_LE(space->free_bytes, space->total_bytes);
  EXPECT_FALSE(ReadDiskSpace("/no/such/path").has_value());
}

}  // namespace
}  // namespace cairn::server
