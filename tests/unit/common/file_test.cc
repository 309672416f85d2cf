#include "common/file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <iterator>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace cairn {
namespace {

class StagedFileTest : public testing::Test {
 protected:
  StagedFileTest() { std::filesystem::create_directories(directory_); }
  ~StagedFileTest() override { std::filesystem::remove_all(directory_); }

  auto CountFiles() const { return std::distance(std::filesystem::directory_iterator(directory_), {}); }

  const std::string directory_ = testing::TempDir() + "/staged_file_" + std::to_string(getpid());
  const std::string path_ = directory_ + "/file";
};

TEST_F(StagedFileTest, TheContentAppearsWithTheCommit) {
  StagedFile file(path_);
  ASSERT_TRUE(file.CreateUnique() && file.Write("new"));
  EXPECT_EQ(ReadWholeFile(path_).error, ENOENT);
  ASSERT_TRUE(file.Commit());
  EXPECT_EQ(file.step(), StagedFile::Step::kSyncDirectory);
  EXPECT_EQ(ReadWholeFile(path_).bytes, "new");
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0600));
  EXPECT_EQ(CountFiles(), 1);
}

TEST_F(StagedFileTest, OnlyTheOwnerOfATemporaryFileRemovesIt) {
  StagedFile first(path_);
  ASSERT_TRUE(first.CreateUnique());
  EXPECT_FALSE(StagedFile(path_).Create(first.name(), O_WRONLY | O_EXCL));
  EXPECT_TRUE(StagedFile(path_).CreateUnique());
  EXPECT_EQ(CountFiles(), 1);
  {
    const StagedFile moved(std::move(first));
  }
  EXPECT_EQ(CountFiles(), 0);
}

TEST_F(StagedFileTest, AFailedRenameLeavesNoTemporaryFile) {
  std::filesystem::create_directory(path_);
  {
    StagedFile file(path_);
    ASSERT_TRUE(file.CreateUnique());
    const bool committed = file.CommitInAnyDirectory();
    EXPECT_EQ(errno, EISDIR);
    EXPECT_FALSE(committed);
    EXPECT_FALSE(file.renamed());
  }
  EXPECT_EQ(CountFiles(), 1);
}

TEST_F(StagedFileTest, AnUnreadableDirectoryFailsOnlyTheStrictCommit) {
  constexpr uid_t kNobody = 65534;
  const bool is_root = geteuid() == 0;
  std::filesystem::permissions(directory_, std::filesystem::perms(0333));
  ASSERT_TRUE(!is_root || seteuid(kNobody) == 0);
  StagedFile strict(path_);
  EXPECT_FALSE(strict.CreateUnique() && strict.Commit());
  EXPECT_TRUE(strict.renamed());
  StagedFile lenient(path_);
  EXPECT_TRUE(lenient.CreateUnique() && lenient.CommitInAnyDirectory());
  ASSERT_TRUE(!is_root || seteuid(0) == 0);
  std::filesystem::permissions(directory_, std::filesystem::perms(0700));
}

TEST(ReadWholeFileTest, ReadsAPipe) {
  const std::string bytes(20'000, 'x');
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const FileDescriptor reader(ends[0]);
  ASSERT_TRUE(WriteAll(FileDescriptor(ends[1]).get(), bytes));
  EXPECT_EQ(ReadWholeFile("/proc/self/fd/" + std::to_string(reader.get())).bytes, bytes);
}

TEST(ReadWholeFileTest, TellsOpeningFromReading) {
  EXPECT_FALSE(ReadWholeFile(testing::TempDir() + "/there is none").opened);
  const FileContent directory = ReadWholeFile(testing::TempDir());
  EXPECT_TRUE(directory.opened);
  EXPECT_EQ(directory.error, EISDIR);
}

}  // namespace
}  // namespace cairn
