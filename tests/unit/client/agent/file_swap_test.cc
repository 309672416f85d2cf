#include "client/agent/files/file_swap.h"

#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class FileSwapTest : public ::testing::Test {
 protected:
  FileSwapTest() {
    std::string name = ::testing::TempDir() + "/swap-XXXXXX";
    directory_ = mkdtemp(name.data());
    path_ = directory_ + "/shop.conf";
  }
  ~FileSwapTest() override { std::filesystem::remove_all(directory_); }

  void Write(const std::string& text) { std::ofstream(path_) << text; }
  std::string Read(const std::string& path) const {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  std::set<std::string> Names() const {
    std::set<std::string> names;
    for (const auto& each : std::filesystem::directory_iterator(directory_)) {
      names.insert(each.path().filename().string());
    }
    return names;
  }
  mode_t Mode() const {
    struct stat there{};
    EXPECT_EQ(stat(path_.c_str(), &there), 0);
    return there.st_mode & 07777;
  }

  std::string directory_;
  std::string path_;
};

TEST_F(FileSwapTest, TheNewTextIsBesideUntilItIsCommitted) {
  Write("old");
  std::filesystem::permissions(path_, std::filesystem::perms(0604));
  absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", std::nullopt);
  ASSERT_TRUE(swap.ok()) << swap.status();
  EXPECT_EQ(Read(swap->new_path()), "new");
  EXPECT_EQ(Read(path_), "old");
  ASSERT_TRUE(swap->Commit().ok());
  EXPECT_EQ(Read(path_), "new");
  EXPECT_EQ(Mode(), 0604);
  ASSERT_TRUE(swap->Finish().ok());
  EXPECT_THAT(Names(), ElementsAre("shop.conf"));
}

TEST_F(FileSwapTest, WhatIsNotCommittedLeavesNothing) {
  Write("old");
  {
    ASSERT_TRUE(FileSwap::Prepare(path_, "new", std::nullopt).ok());
  }
  EXPECT_EQ(Read(path_), "old");
  EXPECT_THAT(Names(), ElementsAre("shop.conf"));
}

TEST_F(FileSwapTest, WhatWasThereComesBack) {
  Write("old");
  absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", 0600);
  ASSERT_TRUE(swap.ok() && swap->Commit().ok());
  EXPECT_EQ(Mode(), 0600);
  ASSERT_TRUE(swap->Restore().ok());
  EXPECT_EQ(Read(path_), "old");
  EXPECT_THAT(Names(), ElementsAre("shop.conf"));
}

TEST_F(FileSwapTest, WhereNothingWasNothingComesBack) {
  absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", std::nullopt);
  ASSERT_TRUE(swap.ok() && swap->Commit().ok());
  EXPECT_EQ(Mode(), 0640);
  ASSERT_TRUE(swap->Restore().ok());
  EXPECT_THAT(Names(), IsEmpty());
}

TEST_F(FileSwapTest, WhatACrashInterruptedIsTakenBackAtTheNextStart) {
  for (const bool replaced : {true, false}) {
    if (replaced) Write("old");
    {
      absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", std::nullopt);
      ASSERT_TRUE(swap.ok() && swap->Commit().ok());
    }  // neither finished nor restored
    EXPECT_EQ(Read(path_), "new");
    EXPECT_TRUE(*FileSwap::TakeBackInterrupted(path_));
    EXPECT_EQ(std::filesystem::exists(path_), replaced);
    EXPECT_EQ(Read(path_), replaced ? "old" : "");
    EXPECT_FALSE(*FileSwap::TakeBackInterrupted(path_));
    std::filesystem::remove(path_);
    EXPECT_THAT(Names(), IsEmpty());
  }
}

TEST_F(FileSwapTest, ACrashBeforeTheRenameLeavesNoMarkForEver) {
  Write("old");
  std::filesystem::create_hard_link(path_, directory_ + "/.cairn-old.shop.conf");
  EXPECT_TRUE(*FileSwap::TakeBackInterrupted(path_));
  EXPECT_EQ(Read(path_), "old");
  EXPECT_THAT(Names(), ElementsAre("shop.conf"));
}

TEST_F(FileSwapTest, AMarkThatAnotherHasRemovedIsNoTrouble) {
  Write("old");
  absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", std::nullopt);
  ASSERT_TRUE(swap.ok() && swap->Commit().ok());
  std::filesystem::remove(directory_ + "/.cairn-old.shop.conf");
  EXPECT_TRUE(swap->Finish().ok());
}

TEST_F(FileSwapTest, WhatAKilledProcessLeftBesideIsNoHindrance) {
  Write("old");
  std::ofstream(directory_ + "/.cairn-new.shop.conf") << "half";
  absl::StatusOr<FileSwap> swap = FileSwap::Prepare(path_, "new", std::nullopt);
  ASSERT_TRUE(swap.ok()) << swap.status();
  EXPECT_EQ(Read(swap->new_path()), "new");
}

TEST_F(FileSwapTest, OnlyRegularFilesAreReplaced) {
  std::filesystem::create_symlink("/etc/passwd", path_);
  EXPECT_EQ(FileSwap::Prepare(path_, "new", std::nullopt).status().code(),
            absl::StatusCode::kFailedPrecondition);
  std::filesystem::remove(path_);
  std::filesystem::create_directory(path_);
  EXPECT_EQ(FileSwap::Prepare(path_, "new", std::nullopt).status().code(),
            absl::StatusCode::kFailedPrecondition);
  const absl::Status nowhere =
      FileSwap::Prepare(directory_ + "/none/shop.conf", "new", std::nullopt).status();
  EXPECT_EQ(nowhere.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(nowhere.message(), HasSubstr("No such file"));
}

}  // namespace
}  // namespace cairn::agent
