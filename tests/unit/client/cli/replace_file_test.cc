#include "client/cli/replace_file.h"

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace {
bool syncs_fail = false;
bool closes_fail = false;

int Answer(long answer, bool fails) {
  if (fails) errno = EIO;
  return fails ? -1 : static_cast<int>(answer);
}
}  // namespace

// In place of the C library's: disks that tell late that they are full or broken.
extern "C" int fsync(int file) { return Answer(syscall(SYS_fsync, file), syncs_fail); }
extern "C" int close(int file) { return Answer(syscall(SYS_close, file), closes_fail); }

namespace cairn::client {
namespace {

namespace fs = std::filesystem;

class ReplaceFileTest : public testing::Test {
 protected:
  ReplaceFileTest() {
    fs::remove_all(directory_);
    fs::create_directories(directory_);
  }
  ~ReplaceFileTest() override { fs::remove_all(directory_); }

  static std::string Read(const fs::path& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  size_t Files() const {
    return static_cast<size_t>(std::distance(fs::directory_iterator(directory_), fs::directory_iterator()));
  }

  const fs::path directory_ =
      fs::path(testing::TempDir()) / ("replace_file_test." + std::to_string(getpid()));
  const fs::path file_ = directory_ / "shop.yaml";
};

TEST_F(ReplaceFileTest, AFileKeepsItsMode) {
  std::ofstream(file_) << "old";
  ASSERT_EQ(chmod(file_.c_str(), 0640), 0);
  ASSERT_TRUE(ReplaceFile(file_, "new").ok());
  EXPECT_EQ(Read(file_), "new");
  EXPECT_EQ(fs::status(file_).permissions(), fs::perms(0640));
  EXPECT_EQ(Files(), 1u) << "something is left over";
}

TEST_F(ReplaceFileTest, ANewFileHasTheUsualMode) {
  const mode_t mask = umask(022);
  ASSERT_TRUE(ReplaceFile(file_, "new").ok());
  umask(mask);
  EXPECT_EQ(fs::status(file_).permissions(), fs::perms(0644));
}

TEST_F(ReplaceFileTest, FilesBesideItAreLeftAlone) {
  std::ofstream(file_) << "old";
  std::ofstream(file_.string() + ".new") << "somebody else's";
  ASSERT_TRUE(ReplaceFile(file_, "new").ok());
  EXPECT_EQ(Read(file_.string() + ".new"), "somebody else's");
}

TEST_F(ReplaceFileTest, ASymbolicLinkStaysAndWhatItLeadsToIsReplaced) {
  const fs::path link = directory_ / "link";
  std::ofstream(file_) << "old";
  fs::create_symlink("shop.yaml", link);
  ASSERT_TRUE(ReplaceFile(link, "new").ok());
  EXPECT_TRUE(fs::is_symlink(link));
  EXPECT_EQ(Read(file_), "new");
  fs::remove(file_);
  ASSERT_TRUE(ReplaceFile(link, "made").ok()) << "it leads nowhere";
  EXPECT_TRUE(fs::is_symlink(link));
  EXPECT_EQ(Read(file_), "made");
}

TEST_F(ReplaceFileTest, WhatIsNoFileIsWrittenTo) {
  EXPECT_TRUE(ReplaceFile("/dev/null", "new").ok());
  EXPECT_TRUE(fs::is_character_file("/dev/null"));
}

TEST_F(ReplaceFileTest, WhatTheDiskDoesNotTakeReplacesNothing) {
  std::ofstream(file_) << "old";
  for (bool* const fails : {&syncs_fail, &closes_fail}) {
    *fails = true;
    const absl::Status status = ReplaceFile(file_, "new");
    *fails = false;
    EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
    EXPECT_EQ(Read(file_), "old");
    EXPECT_EQ(Files(), 1u) << "something is left over";
  }
}

TEST_F(ReplaceFileTest, AFileOfAnotherUserStaysHisOrIsLeftAlone) {
  constexpr uid_t kService = 1234;
  constexpr uid_t kSomebody = 65534;
  std::ofstream(file_) << "old";
  if (geteuid() != 0 || chown(file_.c_str(), kService, kService) != 0) GTEST_SKIP() << "only root can try it";
  ASSERT_EQ(chmod(directory_.c_str(), 0777), 0);
  const auto replace = [&](mode_t mode, const std::string& content) {
    EXPECT_EQ(chmod(file_.c_str(), mode), 0);
    EXPECT_EQ(seteuid(kSomebody), 0);
    absl::Status status = ReplaceFile(file_, content);
    EXPECT_EQ(seteuid(0), 0);
    struct stat there{};
    EXPECT_EQ(stat(file_.c_str(), &there), 0);
    EXPECT_EQ(there.st_uid, kService);
    EXPECT_EQ(there.st_gid, kService);
    EXPECT_EQ(there.st_mode & 07777, mode);
    EXPECT_EQ(Files(), 1u) << "something is left over";
    return status;
  };
  EXPECT_TRUE(replace(0646, "new").ok());
  EXPECT_EQ(Read(file_), "new");
  const absl::Status refused = replace(0640, "newer");
  EXPECT_EQ(refused.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("belongs to user 1234"));
  EXPECT_EQ(Read(file_), "new");
}

TEST_F(ReplaceFileTest, WhereNothingCanBeWrittenItSaysSo) {
  EXPECT_EQ(ReplaceFile(directory_ / "none" / "x", "new").code(), absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace cairn::client
