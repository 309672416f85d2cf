#include "server/joining/joining.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

const std::vector<Url> kOwn = {{"10.0.0.2", 2380}};

// A cluster of two, of which the second has `kOwn`, and has run on the directory `incarnation`.
internal::MemberAnswer TwoMembers(uint64_t incarnation) {
  internal::MemberAnswer answer;
  answer.set_cluster_id(0xc1);
  for (uint64_t id : {0xa1, 0xa2}) {
    internal::MemberRecord& member = *answer.add_members();
    member.set_member_id(id);
    member.set_incarnation(id == 0xa2 ? incarnation : 11);
    member.add_peer_urls(id == 0xa2 ? kOwn.front().ToString() : "http://10.0.0.1:2380");
  }
  return answer;
}

TEST(JoiningTest, AnAddedMemberIsFoundByItsAddresses) {
  const absl::StatusOr<JoinedAs> joined = FindSelf(TwoMembers(0), kOwn);
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(joined->cluster_id, 0xc1u);
  EXPECT_EQ(joined->self, raft::NodeId(0xa2));
  EXPECT_EQ(joined->members.size(), 2u);
}

TEST(JoiningTest, AnEmptiedMemberIsToldWhatReplacesIt) {
  const absl::Status refused = FindSelf(TwoMembers(12), kOwn).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("cairn member replace 00000000000000a2, then"));
}

TEST(JoiningTest, AMemberThatWasAddedWithAWrongAddressIsToldHowToCorrectIt) {
  const absl::Status refused = FindSelf(TwoMembers(0), {{"10.0.0.3", 2380}}).status();
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("cairn member update 00000000000000a2 --peer-urls http://10.0.0.3:2380"));
}

// It ended before it had got anything.
TEST(JoiningTest, AMemberThatHasRunOnThisVeryDirectoryStaysWhoItIs) {
  const absl::StatusOr<JoinedAs> joined = FindSelf(TwoMembers(12), kOwn, /*own_incarnation=*/12);
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(joined->self, raft::NodeId(0xa2));
  EXPECT_FALSE(FindSelf(TwoMembers(12), kOwn, /*own_incarnation=*/13).ok());
}

}  // namespace
}  // namespace cairn::server
