#include "common/held_directory.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"

namespace cairn {
namespace {

class HeldDirectoryTest : public testing::Test {
 protected:
  HeldDirectoryTest() { std::filesystem::create_directories(name_ + "/child"); }
  ~HeldDirectoryTest() override { std::filesystem::remove_all(top_); }

  const std::string top_ =
      std::filesystem::canonical(testing::TempDir()).string() + "/held_" + std::to_string(getpid());
  const std::string name_ = top_ + "/data";
  const std::string aside_ = top_ + "/aside";
};

TEST_F(HeldDirectoryTest, ItsPathFollowsAMove) {
  const HeldDirectory held(name_);
  const HeldDirectory child = held.Child("child");
  std::filesystem::rename(name_, aside_);
  std::filesystem::create_directories(name_ + "/child");
  std::ofstream(child.path() + "/file") << "text";
  EXPECT_TRUE(std::filesystem::exists(aside_ + "/child/file"));
  EXPECT_TRUE(std::filesystem::is_empty(name_ + "/child"));
  EXPECT_TRUE(held.IsDisplaced());
  EXPECT_TRUE(child.IsDisplaced());
  EXPECT_EQ(child.name(), name_ + "/child");
  EXPECT_EQ(WithRealPaths(child.path() + "/file and " + held.path()), aside_ + "/child/file and " + aside_);
}

TEST_F(HeldDirectoryTest, ALinkToItIsNoDisplacement) {
  const HeldDirectory held(name_ + "/");
  std::filesystem::rename(name_, aside_);
  EXPECT_TRUE(held.IsDisplaced());
  std::filesystem::create_directory_symlink(aside_, name_);
  EXPECT_FALSE(held.IsDisplaced());
}

TEST_F(HeldDirectoryTest, KnowsOfItsDeletion) {
  const HeldDirectory held(name_);
  EXPECT_FALSE(held.IsDeleted());
  std::filesystem::remove_all(name_);
  EXPECT_TRUE(held.IsDeleted());
  EXPECT_EQ(held.Location(), name_);
}

TEST_F(HeldDirectoryTest, AllCopiesFollowAReopening) {
  const HeldDirectory held(name_);
  std::filesystem::rename(name_, aside_);
  EXPECT_FALSE(held.Reopen());
  std::filesystem::create_directory(name_);
  ASSERT_TRUE(HeldDirectory(held).Reopen());
  EXPECT_FALSE(held.IsDisplaced());
  EXPECT_TRUE(std::filesystem::is_empty(held.path()));
}

TEST_F(HeldDirectoryTest, AFailureKeepsTheNameAndTheReason) {
  const HeldDirectory held(aside_);
  EXPECT_EQ(errno, ENOENT);
  EXPECT_FALSE(held.valid());
  EXPECT_EQ(held.path(), aside_);
}

}  // namespace
}  // namespace cairn
