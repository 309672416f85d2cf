#include "server/api/metrics/health.h"

#include <memory>
#include <string>

#include "gmock/gmock.h"
#include "raft/conf_change.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/wire/http/fake_responder.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class HealthTest : public ::testing::Test {
 protected:
  HealthTest() {
    stats_ = RegisterHealth(router_, kernel_);
    RegisterVersion(router_);
  }

  HttpResponse Get(const std::string& target) {
    const std::shared_ptr<FakeResponder> responder = Begin(router_, "GET", target);
    kernel_.Settle();
    return responder->answer.value_or(HttpResponse::Text(0, "no answer"));
  }

  // An entry of the log, straight into the store.
  void Apply(raft::EntryType type, raft::Payload data) {
    storage::Store& store = kernel_.store();
    const raft::Entry entry{raft::Term(1), store.applied_index() + 1, type, std::move(data)};
    storage::Outcome outcome;
    store.Apply({&entry, 1}, &outcome);
    ASSERT_TRUE(store.Commit().ok());
  }
  void RaiseCorrupt(uint64_t member) {
    internal::CommandBatch batch;
    *batch.add_commands() = storage::AlarmCommand(/*clear=*/false, member, etcdserverpb::CORRUPT);
    Apply(raft::EntryType::kCommand, std::make_shared<const std::string>(batch.SerializeAsString()));
  }

  LocalKernel kernel_;
  HttpRouter router_;
  std::shared_ptr<const HealthStats> stats_;
};

TEST_F(HealthTest, AMemberWithALeaderIsHealthy) {
  const HttpResponse answer = Get("/health");
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.body, R"({"health":"true","reason":""})");
  EXPECT_EQ(stats_->healthy, 1u);
}

TEST_F(HealthTest, WithoutALeaderOnlyTheMemberItselfIs) {
  kernel_.set_leader(raft::NodeId(0));
  const HttpResponse answer = Get("/health");
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(answer.body, R"({"health":"false","reason":"RAFT NO LEADER"})");
  EXPECT_EQ(Get("/health?serializable=true").status, 200);
  EXPECT_EQ(stats_->unhealthy, 1u);
}

TEST_F(HealthTest, AReadThatFailsIsTheReason) {
  kernel_.set_failure(ClientError::kTimeout);
  const HttpResponse answer = Get("/health");
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(answer.body, R"({"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"})");
}

TEST_F(HealthTest, LivenessAsksThisMemberAlone) {
  kernel_.set_leader(raft::NodeId(0));
  kernel_.set_failure(ClientError::kTimeout);
  EXPECT_EQ(Get("/livez").body, "ok\n");
  EXPECT_EQ(Get("/livez?verbose").body, "[+]serializable_read ok\nok\n");
  EXPECT_EQ(Get("/livez/serializable_read").status, 200);
}

TEST_F(HealthTest, ReadinessNamesWhatFails) {
  EXPECT_EQ(Get("/readyz").body, "ok\n");
  EXPECT_EQ(Get("/readyz?verbose").body,
            "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\n"
            "[+]peer_connections ok\nok\n");
  kernel_.set_failure(ClientError::kTimeout);
  kernel_.set_learner(true);
  const HttpResponse answer = Get("/readyz");
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(answer.body,
            "[+]data_corruption ok\n[+]serializable_read ok\n"
            "[-]linearizable_read failed: etcdserver: request timed out\n"
            "[-]non_learner failed: not supported for learner\n[+]peer_connections ok\n");
}

TEST_F(HealthTest, AReadinessCheckCanBeLeftOutOrAskedAlone) {
  kernel_.set_learner(true);
  EXPECT_EQ(Get("/readyz").status, 503);
  EXPECT_EQ(Get("/readyz?exclude=non_learner").status, 200);
  EXPECT_EQ(Get("/readyz/linearizable_read").status, 200);
  EXPECT_EQ(Get("/readyz/non_learner").status, 503);
  EXPECT_EQ(Get("/readyz/unknown").status, 404);
}

TEST_F(HealthTest, ACorruptMemberLeavesTheOthersReadyWhileTheyAreAQuorum) {
  Apply(raft::EntryType::kConfChange, raft::EncodeConfChange({storage::VotersOf({1, 2, 3}), {}}));
  RaiseCorrupt(2);
  EXPECT_EQ(Get("/health").status, 200);
  EXPECT_EQ(Get("/readyz").status, 200);
  RaiseCorrupt(3);
  EXPECT_EQ(Get("/health").body, R"({"health":"false","reason":"ALARM CORRUPT"})");
  EXPECT_EQ(Get("/health?exclude=CORRUPT").status, 200);
  EXPECT_EQ(Get("/readyz/data_corruption").body, "[-]data_corruption failed: alarm activated: CORRUPT\n");
}

TEST_F(HealthTest, TheVersionIsTheApisAndOurOwn) {
  const HttpResponse answer = Get("/version");
  EXPECT_EQ(answer.content_type, "application/json");
  EXPECT_THAT(answer.body, StartsWith(R"({"etcdserver":"3.7.4","etcdcluster":"3.7.0")"));
  EXPECT_THAT(answer.body, HasSubstr(R"("cairn":")"));
}

}  // namespace
}  // namespace cairn::server
