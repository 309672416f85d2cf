#include "client/instance_set.h"

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace cairn::client {
namespace {

using Zones = std::map<std::string, std::string>;  // by id

v1::Instance InstanceInZone(const std::string& id, const std::string& zone) {
  v1::Instance instance;
  instance.set_id(id);
  instance.set_zone(zone);
  return instance;
}

void ExpectInstances(const InstanceSet& set, const Zones& zones) {
  ASSERT_EQ(set.size(), zones.size());
  EXPECT_EQ(set.empty(), zones.empty());
  auto at = set.begin();
  size_t index = 0;
  for (const auto& [id, zone] : zones) {
    ASSERT_TRUE(at->id() == id && at->zone() == zone) << id;
    ASSERT_TRUE(&set[index] == &*at && set.Find(id) == &*at && set.IndexOf(id) == index) << id;
    ++at, ++index;
  }
  EXPECT_TRUE(at == set.end());
  EXPECT_EQ(set.Find("absent"), nullptr);
}

TEST(InstanceSetTest, RandomChangesLeaveEarlierCopiesAlone) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  InstanceSet set;
  Zones zones;
  std::vector<std::pair<InstanceSet, Zones>> copies;
  for (int step = 0; step < 24'000; ++step) {
    // It grows to several chunks, shrinks to nothing, and grows again.
    const std::string id = std::to_string(random() % 700);
    const uint64_t version = set.version();
    const Zones::size_type before = zones.size();
    if (step / 8000 != 1 && random() % 4 != 0) {
      set.Put(InstanceInZone(id, zones[id] = std::to_string(step)));
      ASSERT_NE(set.version(), version);
    } else {
      set.Erase(id);
      zones.erase(id);
      ASSERT_EQ(set.version() == version, zones.size() == before);
    }
    if (step % 200 == 199) copies.emplace_back(set, zones);
  }
  for (const auto& [copy, wanted] : copies) ExpectInstances(copy, wanted);
}

TEST(InstanceSetTest, ItOrdersAListAndKeepsTheLastInstanceOfAnId) {
  std::vector<v1::Instance> list;
  Zones zones;
  for (int number = 0; number < 1000; ++number) {
    const std::string id = std::to_string(number * 7 % 400);
    list.push_back(InstanceInZone(id, zones[id] = std::to_string(number)));
  }
  ExpectInstances(InstanceSet(list), zones);
  ExpectInstances(InstanceSet(std::vector<v1::Instance>()), {});
}

}  // namespace
}  // namespace cairn::client
