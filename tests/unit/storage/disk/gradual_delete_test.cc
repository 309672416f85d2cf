#include "storage/disk/gradual_delete.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "storage/disk/file_util.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

class GradualDeleteTest : public testing::Test {
 protected:
  // A large file, and a handle that shows what becomes of it.
  FileDescriptor Make() {
    std::ofstream(path_) << std::string(kBytes, 'x');
    return FileDescriptor(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  }
  static int64_t BytesOf(const FileDescriptor& file) {
    struct stat info{};
    EXPECT_EQ(fstat(file.get(), &info), 0);
    return info.st_size;
  }

  static constexpr int64_t kBytes = 5 << 20;
  TempDir directory_;
  const std::string path_ = directory_.path() + "/file";
};

TEST_F(GradualDeleteTest, TheNameGoesAtOnceAndTheSpaceBehindIt) {
  const FileDescriptor file = Make();
  ASSERT_TRUE(DefaultEnv()->DeleteFile(path_).ok());
  EXPECT_FALSE(std::filesystem::exists(path_));
  while (BytesOf(file) > 1 << 20) usleep(1000);  // allowed-sleep: another thread makes it shorter
}

TEST_F(GradualDeleteTest, EachStepEndsWithABlock) {
  std::ofstream(path_) << std::string(kBytes + 100, 'x');
  const FileDescriptor file(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  ASSERT_EQ(DeleteGradually(path_.c_str()), 0);
  for (int64_t bytes = kBytes + 100; bytes > 1 << 20; bytes = BytesOf(file)) {
    EXPECT_TRUE(bytes == kBytes + 100 || bytes % 4096 == 0) << bytes;
    usleep(1000);  // allowed-sleep: another thread makes it shorter
  }
}

TEST_F(GradualDeleteTest, AFileWithAnotherNameKeepsItsSpace) {
  const FileDescriptor linked = Make();
  const std::string other = directory_.path() + "/other";
  ASSERT_EQ(link(path_.c_str(), other.c_str()), 0);
  ASSERT_EQ(DeleteGradually(path_.c_str()), 0);
  const FileDescriptor file = Make();
  ASSERT_EQ(DeleteGradually(path_.c_str()), 0);
  while (BytesOf(file) > 1 << 20) usleep(1000);  // allowed-sleep: it was asked for later than the other one
  EXPECT_EQ(BytesOf(linked), kBytes);
}

TEST_F(GradualDeleteTest, SaysWhyAFileCannotBeDeleted) {
  EXPECT_EQ(DeleteGradually(path_.c_str()), -1);
  EXPECT_EQ(errno, ENOENT);
  EXPECT_FALSE(DefaultEnv()->DeleteFile(path_).ok());
}

TEST(DeletionPaceTest, HurriesOnlyIfTheBacklogThreatensTheDiskOrTheDescriptors) {
  constexpr uint64_t kMiB = 1 << 20;
  constexpr uint64_t kGiB = 1 << 30;
  EXPECT_FALSE(DeletionMustHurry(1, 32 * kMiB, 400 * kMiB));
  EXPECT_FALSE(DeletionMustHurry(256, 8 * kGiB, 40 * kGiB));  // a whole former state
  EXPECT_TRUE(DeletionMustHurry(4, 101 * kMiB, 400 * kMiB));
  EXPECT_TRUE(DeletionMustHurry(257, 8 * kGiB, 1000 * kGiB));
}

}  // namespace
}  // namespace cairn::storage
