// The alarms, defragmentation and snapshots of etcdserverpb.Maintenance over a real connection.
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/server/api/etcd/door_fixture.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class AlarmTest : public EtcdDoorTest {
 protected:
  grpc::Status Alarm(AlarmRequest::AlarmAction action, uint64_t member, AlarmType type,
                     AlarmResponse* response) {
    AlarmRequest request;
    request.set_action(action);
    request.set_memberid(member);
    request.set_alarm(type);
    response->Clear();
    return Call(*maintenance_, &Maintenance::Stub::Alarm, request, response);
  }
  std::vector<std::string> List(AlarmType type = AlarmType::NONE) {
    AlarmResponse response;
    EXPECT_TRUE(Alarm(AlarmRequest::GET, 0, type, &response).ok());
    std::vector<std::string> alarms;
    for (const AlarmMember& alarm : response.alarms()) {
      alarms.push_back(std::to_string(alarm.memberid()) + " " + AlarmType_Name(alarm.alarm()));
    }
    return alarms;
  }
};

TEST_F(AlarmTest, AreReadThroughAQuorum) {
  AlarmResponse response;
  ASSERT_TRUE(Alarm(AlarmRequest::GET, 0, AlarmType::NONE, &response).ok());
  EXPECT_TRUE(response.has_header());
  EXPECT_THAT(response.alarms(), SizeIs(0));
  OnLoop([&] { kernel_->set_failure(ClientError::kNoLeader); });
  ExpectError(Alarm(AlarmRequest::GET, 0, AlarmType::NONE, &response), ClientError::kNoLeader);
}

TEST_F(AlarmTest, AreRaisedListedAndCleared) {
  AlarmResponse response;
  ASSERT_TRUE(Alarm(AlarmRequest::ACTIVATE, storage::kSelf, AlarmType::NOSPACE, &response).ok());
  EXPECT_TRUE(response.has_header());
  ASSERT_THAT(response.alarms(), SizeIs(1));
  EXPECT_EQ(response.alarms(0).memberid(), storage::kSelf);
  EXPECT_EQ(response.alarms(0).alarm(), AlarmType::NOSPACE);
  ASSERT_TRUE(Alarm(AlarmRequest::ACTIVATE, 8, AlarmType::CORRUPT, &response).ok());
  EXPECT_THAT(List(), ElementsAre("7 NOSPACE", "8 CORRUPT"));
  EXPECT_THAT(List(AlarmType::CORRUPT), ElementsAre("8 CORRUPT"));
  ASSERT_TRUE(Alarm(AlarmRequest::DEACTIVATE, storage::kSelf, AlarmType::NOSPACE, &response).ok());
  ASSERT_THAT(response.alarms(), SizeIs(1));
  EXPECT_THAT(List(), ElementsAre("8 CORRUPT"));
}

TEST_F(AlarmTest, ShowInTheStatusAsEtcdWritesThem) {
  AlarmResponse alarms;
  ASSERT_TRUE(Alarm(AlarmRequest::ACTIVATE, storage::kSelf, AlarmType::NOSPACE, &alarms).ok());
  StatusResponse response;
  ASSERT_TRUE(Call(*maintenance_, &Maintenance::Stub::Status, StatusRequest(), &response).ok());
  EXPECT_THAT(response.errors(), ElementsAre("etcdserver: no leader", "memberID:7 alarm:NOSPACE "));
}

// Failures E23: it ends a member of etcd.
TEST_F(AlarmTest, AnUnknownActionOrTypeIsAnInvalidArgument) {
  AlarmResponse response;
  const auto unknown_action = static_cast<AlarmRequest::AlarmAction>(77);
  const auto unknown_type = static_cast<AlarmType>(77);
  for (const grpc::Status& status : {
           Alarm(unknown_action, 0, AlarmType::NONE, &response),
           Alarm(AlarmRequest::GET, 0, unknown_type, &response),
           Alarm(AlarmRequest::ACTIVATE, storage::kSelf, unknown_type, &response),
           Alarm(AlarmRequest::DEACTIVATE, storage::kSelf, unknown_type, &response),
           Alarm(AlarmRequest::ACTIVATE, storage::kSelf, AlarmType::NONE, &response),
       }) {
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
    EXPECT_THAT(status.error_message(), HasSubstr("cairn: "));
  }
  OnLoop([&] { EXPECT_EQ(kernel_->proposals(), 0); });
  EXPECT_TRUE(Put("k", "v").ok());
}

TEST_F(EtcdDoorTest, DefragmentationIsNeverNeededAndDoneAtOnce) {
  DefragmentResponse response;
  ASSERT_TRUE(Call(*maintenance_, &Maintenance::Stub::Defragment, DefragmentRequest(), &response).ok());
  EXPECT_FALSE(response.has_header());
}

}  // namespace
}  // namespace cairn::server
