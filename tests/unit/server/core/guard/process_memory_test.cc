// The files are laid out as in the kernel's Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst.
#include "server/core/guard/process_memory.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

class ControlGroupTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root_); }
  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << text << "\n";
  }
  uint64_t Limit() const { return ReadControlGroupLimit(root_); }

  const std::filesystem::path root_ =
      std::filesystem::path(testing::TempDir()) / ("groups" + std::to_string(getpid()));
};

TEST_F(ControlGroupTest, TheLowestLimitOnTheWayCountsInBothVersions) {
  EXPECT_EQ(Limit(), 0U);
  Write("proc/self/cgroup", "0::/pod/member");
  Write("sys/fs/cgroup/pod/member/memory.max", "max");
  EXPECT_EQ(Limit(), 0U);
  Write("sys/fs/cgroup/pod/memory.max", "3000");
  EXPECT_EQ(Limit(), 3000U);
  Write("proc/self/cgroup", "0::/");
  Write("sys/fs/cgroup/memory.max", "2000");
  EXPECT_EQ(Limit(), 2000U);
  Write("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1");
  Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "1000");
  EXPECT_EQ(Limit(), 1000U);
}

TEST_F(ControlGroupTest, MemoryHighIsALimitButAProtectionIsNone) {
  Write("proc/self/cgroup", "0::/system.slice/cairnd.service");
  Write("sys/fs/cgroup/system.slice/cairnd.service/memory.max", "3000");
  Write("sys/fs/cgroup/system.slice/cairnd.service/memory.low", "1000");
  Write("sys/fs/cgroup/system.slice/memory.high", "2000");
  EXPECT_EQ(Limit(), 2000U);
}

TEST_F(ControlGroupTest, AContainerOfVersion1KnowsTheLimitOfAHiddenParent) {
  Write("proc/self/cgroup", "4:hugetlb,memory:/task/1\n0::/");
  Write("proc/self/mountinfo",
        R"(30 20 0:27 /task/1 /my\040groups ro master:9 - cgroup cgroup rw,hugetlb,memory)");
  Write("my groups/memory.limit_in_bytes", "9223372036854771712");
  Write("my groups/memory.soft_limit_in_bytes", "1000");
  Write("my groups/memory.stat", "cache 5\nhierarchical_memory_limit 2000\nhierarchical_memsw_limit 4000");
  EXPECT_EQ(Limit(), 2000U);
}

TEST_F(ControlGroupTest, AParentOfVersion1WithoutHierarchyLimitsOnlyItself) {
  Write("proc/self/cgroup", "4:memory:/a/b");
  Write("sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "3000");
  Write("sys/fs/cgroup/memory/a/memory.limit_in_bytes", "1000");
  Write("sys/fs/cgroup/memory/a/memory.use_hierarchy", "0");
  EXPECT_EQ(Limit(), 3000U);
  Write("sys/fs/cgroup/memory/a/memory.use_hierarchy", "1");
  EXPECT_EQ(Limit(), 1000U);
}

}  // namespace
}  // namespace cairn::server
