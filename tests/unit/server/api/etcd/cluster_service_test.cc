// etcdserverpb.Cluster over a real connection, and what a learner serves.
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/server/api/etcd/door_fixture.h"

namespace cairn::server {
namespace {

using internal::MemberChange;
using ::testing::ElementsAre;
using ::testing::SizeIs;

class ClusterServiceTest : public EtcdDoorTest {
 protected:
  template <typename Response>
  static std::vector<uint64_t> Ids(const Response& response) {
    std::vector<uint64_t> ids;
    for (const Member& member : response.members()) ids.push_back(member.id());
    return ids;
  }
  MemberChange LastChange() {
    MemberChange change;
    OnLoop([&] {
      if (!kernel_->member_changes().empty()) change = kernel_->member_changes().back();
    });
    return change;
  }
};

TEST_F(ClusterServiceTest, MembersComeWithAHeaderWithoutRevision) {
  MemberListResponse response;
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberList, MemberListRequest(), &response).ok());
  ExpectHeader(response.header(), 0);
  ASSERT_THAT(response.members(), SizeIs(2));
  EXPECT_EQ(response.members(0).id(), storage::kSelf);
  EXPECT_EQ(response.members(0).name(), "m1");
  EXPECT_THAT(response.members(0).peerurls(), ElementsAre("http://127.0.0.1:2380"));
  EXPECT_THAT(response.members(0).clienturls(), ElementsAre("http://127.0.0.1:2379"));
  EXPECT_TRUE(response.members(1).islearner());
}

TEST_F(ClusterServiceTest, MembersAreReadThroughAQuorumOnlyWhenAsked) {
  OnLoop([&] { kernel_->set_failure(ClientError::kTimeout); });
  MemberListRequest request;
  MemberListResponse response;
  EXPECT_TRUE(Call(*cluster_, &Cluster::Stub::MemberList, request, &response).ok());
  request.set_linearizable(true);
  ExpectError(Call(*cluster_, &Cluster::Stub::MemberList, request, &response), ClientError::kTimeout);
}

TEST_F(ClusterServiceTest, AddingAMemberAnswersWithItAndAllMembers) {
  MemberAddRequest request;
  request.add_peerurls(" http://10.0.0.4:2380/ ");
  request.add_peerurls("http://10.0.0.3:2380");
  MemberAddResponse response;
  random_.set_next(0x99);
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberAdd, request, &response).ok());
  ExpectHeader(response.header(), 0);
  EXPECT_EQ(response.member().id(), 0x99u);
  EXPECT_EQ(response.member().name(), "");
  EXPECT_THAT(response.member().peerurls(), ElementsAre("http://10.0.0.3:2380", "http://10.0.0.4:2380"));
  EXPECT_FALSE(response.member().islearner());
  EXPECT_THAT(Ids(response), ElementsAre(storage::kSelf, 8, 0x99));
  EXPECT_EQ(LastChange().kind(), MemberChange::ADD);
  EXPECT_FALSE(LastChange().auto_promote());
}

TEST_F(ClusterServiceTest, ALearnerIsAddedAsOne) {
  MemberAddRequest request;
  request.add_peerurls("http://10.0.0.4:2380");
  request.set_islearner(true);
  MemberAddResponse response;
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberAdd, request, &response).ok());
  EXPECT_TRUE(response.member().islearner());
  EXPECT_TRUE(LastChange().learner());
}

TEST_F(ClusterServiceTest, AddressesThatNobodyCouldCallAreRefused) {
  const std::vector<std::vector<std::string>> wrong = {
      {},
      {""},
      {"10.0.0.4:2380"},
      {"http://10.0.0.4"},
      {"http://10.0.0.4:2380/path"},
      {"ftp://10.0.0.4:2380"},
      {"http://10.0.0.4:2380", "http://10.0.0.4:2380"},
  };
  for (const std::vector<std::string>& urls : wrong) {
    MemberAddRequest add;
    MemberUpdateRequest update;
    update.set_id(8);
    for (const std::string& url : urls) {
      add.add_peerurls(url);
      update.add_peerurls(url);
    }
    MemberAddResponse added;
    ExpectError(Call(*cluster_, &Cluster::Stub::MemberAdd, add, &added), ClientError::kMemberBadUrls);
    MemberUpdateResponse updated;
    ExpectError(Call(*cluster_, &Cluster::Stub::MemberUpdate, update, &updated), ClientError::kMemberBadUrls);
  }
  OnLoop([&] { EXPECT_THAT(kernel_->member_changes(), SizeIs(0)); });
}

TEST_F(ClusterServiceTest, RemovingAMemberAnswersWithTheOthers) {
  MemberRemoveRequest request;
  request.set_id(8);
  MemberRemoveResponse response;
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberRemove, request, &response).ok());
  ExpectHeader(response.header(), 0);
  EXPECT_THAT(Ids(response), ElementsAre(storage::kSelf));
  ExpectError(Call(*cluster_, &Cluster::Stub::MemberRemove, request, &response),
              ClientError::kMemberNotFound);
}

// Seen on etcd: an update made a voter of a learner.
TEST_F(ClusterServiceTest, AnUpdateChangesAddressesAndNothingElse) {
  MemberUpdateRequest request;
  request.set_id(8);
  request.add_peerurls("http://10.0.0.8:2380");
  MemberUpdateResponse response;
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberUpdate, request, &response).ok());
  ExpectHeader(response.header(), 0);
  ASSERT_THAT(response.members(), SizeIs(2));
  EXPECT_THAT(response.members(1).peerurls(), ElementsAre("http://10.0.0.8:2380"));
  EXPECT_TRUE(response.members(1).islearner());
}

TEST_F(ClusterServiceTest, PromotingALearnerAnswersWithAVoter) {
  MemberPromoteRequest request;
  request.set_id(8);
  MemberPromoteResponse response;
  ASSERT_TRUE(Call(*cluster_, &Cluster::Stub::MemberPromote, request, &response).ok());
  ExpectHeader(response.header(), 0);
  ASSERT_THAT(response.members(), SizeIs(2));
  EXPECT_FALSE(response.members(1).islearner());
  EXPECT_EQ(LastChange().kind(), MemberChange::PROMOTE);
}

TEST_F(ClusterServiceTest, WhatTheKernelRefusesIsTheAnswer) {
  OnLoop([&] { kernel_->set_failure(ClientError::kLearnerNotReady); });
  MemberPromoteRequest request;
  request.set_id(8);
  MemberPromoteResponse response;
  ExpectError(Call(*cluster_, &Cluster::Stub::MemberPromote, request, &response),
              ClientError::kLearnerNotReady);
}

class LearnerTest : public EtcdDoorTest {
 protected:
  LearnerTest() {
    EXPECT_TRUE(Put("k", "v").ok());
    OnLoop([&] { kernel_->set_learner(true); });
  }
};

TEST_F(LearnerTest, ServesSerializableReadsAndNoOthers) {
  RangeRequest request;
  request.set_key("k");
  RangeResponse response;
  ExpectError(Call(*kv_, &KV::Stub::Range, request, &response), ClientError::kNotSupportedForLearner);
  request.set_serializable(true);
  ASSERT_TRUE(Call(*kv_, &KV::Stub::Range, request, &response).ok());
  EXPECT_EQ(response.count(), 1);
  TxnRequest txn;
  *txn.add_success()->mutable_request_range() = request;
  TxnResponse txn_response;
  ExpectError(Call(*kv_, &KV::Stub::Txn, txn, &txn_response), ClientError::kNotSupportedForLearner);
}

TEST_F(LearnerTest, SaysItsStatusAndThatItIsALearner) {
  StatusResponse response;
  ASSERT_TRUE(Call(*maintenance_, &Maintenance::Stub::Status, StatusRequest(), &response).ok());
  EXPECT_TRUE(response.islearner());
}

TEST_F(LearnerTest, RefusesWhatChangesOrAsksTheCluster) {
  ExpectError(Put("k", "v"), ClientError::kNotSupportedForLearner);
  MemberListResponse members;
  ExpectError(Call(*cluster_, &Cluster::Stub::MemberList, MemberListRequest(), &members),
              ClientError::kNotSupportedForLearner);
  AlarmResponse alarms;
  ExpectError(Call(*maintenance_, &Maintenance::Stub::Alarm, AlarmRequest(), &alarms),
              ClientError::kNotSupportedForLearner);
  LeaseGrantResponse grant;
  ExpectError(Grant(1, 10, &grant), ClientError::kNotSupportedForLearner);
  grpc::ClientContext context;
  const auto stream = lease_->LeaseKeepAlive(&context);
  ExpectError(stream->Finish(), ClientError::kNotSupportedForLearner);
}

TEST_F(ClusterServiceTest, AMemberHasAtMostSixteenAddresses) {
  MemberAddRequest request;
  for (int i = 1; i <= 17; ++i) request.add_peerurls("http://n" + std::to_string(i) + ":2380");
  MemberAddResponse response;
  ExpectError(Call(*cluster_, &Cluster::Stub::MemberAdd, request, &response), ClientError::kMemberBadUrls);
  request.mutable_peerurls()->RemoveLast();
  EXPECT_TRUE(Call(*cluster_, &Cluster::Stub::MemberAdd, request, &response).ok());
}

}  // namespace
}  // namespace cairn::server
