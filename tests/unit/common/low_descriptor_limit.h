// Lowers the process's limit on open files while it lives.
#ifndef CAIRN_TESTS_UNIT_COMMON_LOW_DESCRIPTOR_LIMIT_H_
#define CAIRN_TESTS_UNIT_COMMON_LOW_DESCRIPTOR_LIMIT_H_

#include <sys/resource.h>

#include <algorithm>

#include "gtest/gtest.h"

namespace cairn {

class LowDescriptorLimit {
 public:
  explicit LowDescriptorLimit(rlim_t limit) {
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit low{std::min(before_.rlim_cur, limit), before_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  }
  ~LowDescriptorLimit() { setrlimit(RLIMIT_NOFILE, &before_); }
  LowDescriptorLimit(const LowDescriptorLimit&) = delete;
  LowDescriptorLimit& operator=(const LowDescriptorLimit&) = delete;

 private:
  rlimit before_;
};

}  // namespace cairn

#endif  // CAIRN_TESTS_UNIT_COMMON_LOW_DESCRIPTOR_LIMIT_H_
