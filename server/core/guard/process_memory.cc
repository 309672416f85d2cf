#include "server/core/guard/process_memory.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace cairn::server {
namespace {

uint64_t PageBytes() { return static_cast<uint64_t>(sysconf(_SC_PAGESIZE)); }

// 0 stands for no limit.
uint64_t LowerLimit(uint64_t a, uint64_t b) { return a == 0 || b == 0 ? a + b : std::min(a, b); }

struct GroupMount {
  std::string group;  // the one at the top of the mount; empty for the root group
  std::string folder;
};

bool ListsMemory(const std::string& controllers) {
  return absl::StrContains("," + controllers + ",", ",memory,");
}

// proc(5) describes the fields. They show a blank or a backslash as an octal escape.
std::vector<GroupMount> FindGroupMounts(const std::string& root, bool is_version_2) {
  std::vector<GroupMount> mounts;
  std::ifstream lines(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(lines, line);) {
    if (!absl::StrContains(line, is_version_2 ? " - cgroup2 " : " - cgroup ")) continue;
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    GroupMount mount;
    if (fields.size() < 10 || (!is_version_2 && !ListsMemory(fields.back()))) continue;
    if (absl::CUnescape(fields[3] == "/" ? "" : fields[3], &mount.group) &&
        absl::CUnescape(fields[4], &mount.folder))
      mounts.push_back(mount);
  }
  if (mounts.empty()) mounts.push_back({"", is_version_2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"});
  return mounts;
}

// Returns 0 for a missing file, and for "max".
uint64_t ReadGroupNumber(const std::string& path) {
  uint64_t number = 0;
  std::ifstream(path) >> number;
  return number;
}

// The kernel stalls a process above memory.high, which stops a member as surely as memory.max does.
uint64_t LimitOfVersion2(const std::string& folder) {
  return LowerLimit(ReadGroupNumber(folder + "/memory.max"), ReadGroupNumber(folder + "/memory.high"));
}

// memory.stat includes the limits of parents that a container cannot see. The soft limit stops no process.
uint64_t LimitOfVersion1(const std::string& folder) {
  uint64_t lowest = LowerLimit(ReadGroupNumber(folder + "/memory.limit_in_bytes"),
                               ReadGroupNumber(folder + "/memory.memsw.limit_in_bytes"));
  std::ifstream lines(folder + "/memory.stat");
  std::string name;
  for (uint64_t value = 0; lines >> name >> value;) {
    if (name == "hierarchical_memory_limit" || name == "hierarchical_memsw_limit")
      lowest = LowerLimit(lowest, value);
  }
  return lowest;
}

// A container may see its own group at the top, so folders on the way need not exist.
uint64_t LowestLimitAbove(const std::string& top, std::string group, bool is_version_2) {
  for (uint64_t lowest = 0;; group.resize(group.rfind('/'))) {
    // In version 1, a parent's limit can be for its own processes only.
    if (lowest != 0 && std::ifstream(top + group + "/memory.use_hierarchy").get() == '0') return lowest;
    lowest = LowerLimit(lowest, is_version_2 ? LimitOfVersion2(top + group) : LimitOfVersion1(top + group));
    if (!group.starts_with('/')) return lowest;
  }
}

}  // namespace

uint64_t ReadUsedMemory() {
  uint64_t all = 0, resident = 0, of_files = 0;
  std::ifstream("/proc/self/statm") >> all >> resident >> of_files;
  return (resident - std::min(resident, of_files)) * PageBytes();
}

uint64_t ReadControlGroupLimit(const std::string& root) {
  uint64_t lowest = 0;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (parts.size() != 3 || (!parts[1].empty() && !ListsMemory(parts[1]))) continue;
    const bool is_version_2 = parts[1].empty();
    for (const GroupMount& mount : FindGroupMounts(root, is_version_2)) {
      // A namespace hides the path from an inherited mount to its own group, so only the top can be read.
      if (mount.group.starts_with("/..") && mount.group.ends_with("/.."))
        lowest = LowerLimit(lowest, LowestLimitAbove(root + mount.folder, "", is_version_2));
      if (!(parts[2] + "/").starts_with(mount.group + "/")) continue;
      lowest = LowerLimit(
          lowest, LowestLimitAbove(root + mount.folder, parts[2].substr(mount.group.size()), is_version_2));
    }
  }
  return lowest;
}

uint64_t ReadMemoryLimit() {
  const auto pages = static_cast<uint64_t>(std::max<int64_t>(sysconf(_SC_PHYS_PAGES), 0));
  return LowerLimit(ReadControlGroupLimit(), pages * PageBytes());
}

}  // namespace cairn::server
