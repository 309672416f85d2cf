// Members of different builds must compute the same ids, owners of health checks and rollout selections.
// These tests pin the results of release 7910003. If one fails, keep the old result: a new rule needs a
// feature level.
#include <xxhash.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/names/checks.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/config/rollout_selection.h"
#include "server/services/health/health_plan.h"
#include "server/wire/transport/identity.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;

TEST(ReleasedHashes, TheLibraryGivesTheKnownResults) {
  struct Known {
    size_t size;  // XXH3 has a separate algorithm for each of these sizes.
    uint64_t xxh3;
    uint64_t seeded_xxh3;
    uint64_t xxh64;
  };
  constexpr Known kKnown[] = {
      {0, 0x2d06800538d394c2, 0x30b5c1eb6d0e38de, 0xef46db3751d8e999},
      {3, 0x5f4299fc161c9cbb, 0x9b5e05609f500743, 0xe5c7bb4533bc65dd},
      {8, 0x3a1c2d7c85af88f8, 0xf56281637f640e60, 0x884a173614b81b8d},
      {16, 0x8355e3a6f61770db, 0x1030402bc4409742, 0x44b6ef2fb84169f7},
      {128, 0x85c6174c7ff4c46b, 0x5e2355f13325aa68, 0x7a7fe14647b9ab92},
      {240, 0x375a384d957fe865, 0x9c488035818985f2, 0x012947f0da6a27b1},
      {2000, 0x8d38fc31dc9d9fab, 0xf706a55abe094f43, 0x69afb7cfd6c9ccde},
  };
  std::string bytes;
  for (const Known& known : kKnown) {
    SCOPED_TRACE(known.size);
    while (bytes.size() < known.size) bytes.push_back(static_cast<char>(bytes.size() % 251));
    EXPECT_EQ(XXH3_64bits(bytes.data(), bytes.size()), known.xxh3);
    EXPECT_EQ(XXH3_64bits_withSeed(bytes.data(), bytes.size(), 7910003), known.seeded_xxh3);
    EXPECT_EQ(XXH64(bytes.data(), bytes.size(), 0), known.xxh64);
  }
}

// The ids are those in the identity files of 7910003/data/three-stopped.tar.xz.
TEST(ReleasedHashes, FoundersGetTheSameIds) {
  const std::vector<InitialMember> founders = {{"m1", *ParseUrls("http://127.0.0.1:34117")},
                                               {"m2", *ParseUrls("http://127.0.0.1:34127")},
                                               {"m3", *ParseUrls("http://127.0.0.1:34137")}};
  const absl::StatusOr<ClusterIdentity> identity = MakeClusterIdentity(founders, "released", "m1");
  ASSERT_TRUE(identity.ok()) << identity.status();
  EXPECT_EQ(identity->cluster_id, 0xa8d21435705dec3eU);
  EXPECT_EQ(identity->self.value(), 0x590833af9b60ec7eU);
}

TEST(ReleasedHashes, HealthChecksKeepTheirOwners) {
  internal::HealthPlan plan;
  for (const uint64_t member : {11, 22, 33}) plan.add_member_ids(member);
  std::vector<uint64_t> owners(12);
  for (size_t i = 0; i < owners.size(); ++i) owners[i] = OwnerOf(plan, absl::StrCat("instance-", i)).value();
  EXPECT_THAT(owners, ElementsAre(22, 22, 11, 11, 22, 33, 22, 22, 22, 11, 22, 33));
}

TEST(ReleasedHashes, HealthChecksKeepTheirFingerprintsAndIds) {
  v1::Instance instance;
  instance.set_address("192.0.2.1");
  v1::Check check;
  check.set_id("tcp");
  check.mutable_tcp();
  check.set_port(80);
  EXPECT_EQ(FingerprintOf(check, instance), 0x949ba6a2161995daU);
  EXPECT_EQ(storage::ConsulRunCheckId("a check"), "consul:7ad95c00b2b4da2656ce74ec07994abc");
}

TEST(ReleasedHashes, RolloutsSelectTheSameClients) {
  v1::RolloutPlan plan;
  plan.add_steps()->add_selectors()->set_percent(25);
  const absl::StatusOr<RolloutSelection> selection = RolloutSelection::Of(plan);
  ASSERT_TRUE(selection.ok()) << selection.status();
  std::vector<int> selected;
  for (int i = 0; i < 40; ++i) {
    ConfigIdentity client;
    client.id = absl::StrCat("client-", i);
    if (selection->Selects(/*rollout=*/77, /*step=*/0, client)) selected.push_back(i);
  }
  EXPECT_THAT(selected, ElementsAre(10, 16, 25, 26, 29, 36));
}

}  // namespace
}  // namespace cairn::server
