#include "server/services/events/floods.h"

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

TEST(FloodsTest, ALoopIsCountedAndALargeServiceIsNot) {
  Floods floods;
  for (int i = 0; i < 1000; ++i) floods.AdmitsInstanceEvent({"default", "loop"}, 1, 60'000 + i);
  // Each of 5,000 instances starts, fails and leaves.
  for (uint32_t i = 1; i <= 5000; ++i)
    ASSERT_TRUE(floods.AdmitsInstanceEvent({"default", "large"}, i, 61'000));
  for (uint32_t i = 0; i < 10'000; ++i)
    ASSERT_TRUE(floods.AdmitsInstanceEvent({"default", "large"}, 5000 - i / 2, 62'000));
  EXPECT_FALSE(
      floods.AdmitsInstanceEvent({"default", "loop"}, 1, 59'999));  // from a member whose clock is late
  const Floods::Sums sums = floods.TakeSums();
  ASSERT_EQ(sums.of_services.size(), 1U);
  EXPECT_EQ(sums.of_services.at({"default", "loop"}), 1001U - 104);
  EXPECT_TRUE(floods.AdmitsInstanceEvent({"default", "loop"}, 1, 120'000));
}

}  // namespace

}  // namespace cairn::server
