#include <sys/stat.h>

#include <string>

#include "gtest/gtest.h"
#include "server/core/guard/volume.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::server {
namespace {

TEST(PosixVolumeTest, MakesExtendsAndDropsTheReserve) {
  storage::TempDir directory;
  const std::unique_ptr<Volume> volume = MakePosixVolume(directory.path());
  auto space = volume->Measure();
  ASSERT_TRUE(space.ok());
  EXPECT_GT(space->free_bytes, 0u);
  EXPECT_GE(space->total_bytes, space->free_bytes);  // The two are equal on an empty tmpfs.
  EXPECT_EQ(space->reserve_bytes, 0u);
  ASSERT_TRUE(volume->MakeReserve(1 << 20).ok());
  ASSERT_TRUE(volume->MakeReserve(2 << 20).ok());
  EXPECT_EQ(volume->Measure()->reserve_bytes, uint64_t{2} << 20);
  EXPECT_GE(volume->Measure()->total_bytes, volume->Measure()->free_bytes + (2 << 20));
  struct stat file;
  ASSERT_EQ(stat((directory.path() + "/reserve").c_str(), &file), 0);
  EXPECT_GE(file.st_blocks * 512, 2 << 20);  // the room is really taken
  ASSERT_TRUE(volume->DropReserve().ok());
  EXPECT_EQ(volume->Measure()->reserve_bytes, 0u);
  EXPECT_TRUE(volume->DropReserve().ok());
}

TEST(PosixVolumeTest, ADirectoryThatIsNotThereIsAnError) {
  const std::unique_ptr<Volume> volume = MakePosixVolume("/nonexistent/cairn");
  EXPECT_FALSE(volume->Measure().ok());
  EXPECT_FALSE(volume->MakeReserve(4096).ok());
}

}  // namespace
}  // namespace cairn::server
