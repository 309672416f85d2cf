#include "server/services/registry/registry_service.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/services/registry/registry_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

using cairn::v1::INSTANCE_STATE_CRITICAL;
using cairn::v1::INSTANCE_STATE_DRAINING;
using cairn::v1::INSTANCE_STATE_PASSING;
using cairn::v1::INSTANCE_STATE_WARNING;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Other members answer what the test says, or not at all.
class FakeQueries final : public MemberQueries {
 public:
  void SetHandler(QueryKind, Handler handler) override { this->handler = std::move(handler); }
  void Ask(raft::NodeId member, QueryKind, std::string, absl::Duration, Done done) override {
    const auto answer = answers.find(member.value());
    if (answer == answers.end()) return done(absl::UnavailableError("no answer within 1s"));
    done(answer->second.SerializeAsString());
  }
  Handler handler;
  std::map<uint64_t, cairn::v1::SubscribersResponse> answers;
};

class RegistryServiceTest : public testing::Test {
 protected:
  RegistryServiceTest() { Open(); }
  void Open() {
    service_.reset();
    service_ = std::make_unique<RegistryService>(kernel_, queries_, RegistryOptions());
    kernel_.Settle();
  }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(void (Registry::*method)(const Caller&, Request, Registry::Done<Response>),
                                Request request) {
    std::optional<absl::StatusOr<Response>> answer;
    (service_.get()->*method)(Caller::Anonymous(), std::move(request),
                              [&](absl::StatusOr<Response> response) {
                                EXPECT_FALSE(answer.has_value()) << "answered twice";
                                answer = std::move(response);
                              });
    kernel_.Settle();
    if (!answer.has_value()) return absl::DeadlineExceededError("no answer yet");
    return *std::move(answer);
  }

  static cairn::v1::Instance Instance(const std::string& id, uint32_t ttl_s = 0) {
    cairn::v1::Instance instance;
    instance.set_service("web");
    instance.set_id(id);
    instance.set_address("10.0.0.1");
    instance.set_ttl_s(ttl_s);
    return instance;
  }
  cairn::v1::RegisterResult Register(cairn::v1::Instance instance) {
    cairn::v1::RegisterRequest request;
    *request.add_instances() = std::move(instance);
    const auto response = Call(&Registry::Register, request);
    EXPECT_TRUE(response.ok()) << response.status();
    return response.ok() ? response->results(0) : cairn::v1::RegisterResult();
  }
  absl::StatusOr<cairn::v1::HeartbeatResponse> Heartbeat(const std::string& id, int64_t generation = 0,
                                                         cairn::v1::InstanceState state = {}) {
    cairn::v1::HeartbeatRequest request;
    cairn::v1::Heartbeat* heartbeat = request.add_heartbeats();
    heartbeat->mutable_instance()->set_service("web");
    heartbeat->mutable_instance()->set_id(id);
    heartbeat->mutable_instance()->set_generation(generation);
    heartbeat->set_state(state);
    return Call(&Registry::Heartbeat, request);
  }
  bool Found(const std::string& id, int64_t generation = 0, cairn::v1::InstanceState state = {}) {
    const auto response = Heartbeat(id, generation, state);
    EXPECT_TRUE(response.ok()) << response.status();
    return response.ok() && response->not_found().empty();
  }
  static cairn::v1::InstanceId IdOf(const std::string& id) {
    cairn::v1::InstanceId named;
    named.set_service("web");
    named.set_id(id);
    return named;
  }
  absl::StatusOr<cairn::v1::DiscoverResponse> Discover(cairn::v1::DiscoverRequest request = {}) {
    request.set_service("web");
    return Call(&Registry::Discover, request);
  }
  std::vector<std::string> Ids(cairn::v1::DiscoverRequest request = {}) {
    std::vector<std::string> ids;
    const auto response = Discover(std::move(request));
    EXPECT_TRUE(response.ok()) << response.status();
    for (const auto& instance : response->instances()) ids.push_back(instance.id());
    return ids;
  }
  // As it is shown.
  cairn::v1::Instance Shown(const std::string& id) {
    const auto response = Discover();
    for (const auto& instance : response->instances()) {
      if (instance.id() == id) return instance;
    }
    return {};
  }
  // The TTLs of all leases of the store's own that there are run out.
  void Expire() {
    internal::Command command;
    command.mutable_lease_expire()->set_term(1);  // of the fixture's entries
    for (const storage::LeaseInfo& lease : kernel_.store().AllLeases()) {
      command.mutable_lease_expire()->add_ids(lease.id.value());
    }
    kernel_.Propose(Caller::Anonymous(), std::move(command), [](storage::Result&&) {});
    kernel_.Settle();
  }

  LocalKernel kernel_;
  FakeQueries queries_;
  std::unique_ptr<RegistryService> service_;
};

TEST_F(RegistryServiceTest, WhatIsRegisteredIsDiscovered) {
  const cairn::v1::RegisterResult result = Register(Instance("a", 10));
  EXPECT_EQ(result.code(), 0);
  EXPECT_GT(result.generation(), 0);
  EXPECT_EQ(result.ttl_s(), 10u);
  const cairn::v1::Instance shown = Shown("a");
  EXPECT_EQ(shown.namespace_(), "default");
  EXPECT_EQ(shown.state(), INSTANCE_STATE_PASSING);
  EXPECT_EQ(shown.generation(), result.generation());
  EXPECT_EQ(shown.ttl_s(), 10u);
  EXPECT_EQ(shown.remove_after_s(), 30u);
}

TEST_F(RegistryServiceTest, ShortTtlIsRaisedToTheFloor) { EXPECT_EQ(Register(Instance("a", 1)).ttl_s(), 2u); }

TEST_F(RegistryServiceTest, EachOfABatchHasItsOwnResult) {
  cairn::v1::RegisterRequest request;
  *request.add_instances() = Instance("a");
  *request.add_instances() = Instance("b\tb");
  *request.add_instances() = Instance("c");
  const auto response = Call(&Registry::Register, request);
  ASSERT_TRUE(response.ok());
  ASSERT_EQ(response->results_size(), 3);
  EXPECT_EQ(response->results(0).code(), 0);
  EXPECT_EQ(response->results(1).code(), static_cast<int>(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(response->results(1).error(), HasSubstr("\"b\\tb\" has a control character at 1"));
  EXPECT_EQ(response->results(2).code(), 0);
  EXPECT_THAT(Ids(), ElementsAre("a", "c"));
  EXPECT_EQ(response->header().revision(), Shown("c").mod_revision());
}

TEST_F(RegistryServiceTest, FailureThatIsNotOfTheInstancesFailsTheCall) {
  kernel_.set_failure(ClientError::kNoLeader);
  cairn::v1::RegisterRequest request;
  *request.add_instances() = Instance("a");
  const auto response = Call(&Registry::Register, request);
  EXPECT_TRUE(absl::IsUnavailable(response.status()));
  EXPECT_THAT(std::string(response.status().message()), HasSubstr("wait for an election"));
}

TEST_F(RegistryServiceTest, EmptyAndOversizedBatchesAreRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(Call(&Registry::Register, cairn::v1::RegisterRequest()).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Call(&Registry::Heartbeat, cairn::v1::HeartbeatRequest()).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Call(&Registry::Deregister, cairn::v1::DeregisterRequest()).status()));
  cairn::v1::HeartbeatRequest heartbeats;
  for (int i = 0; i <= registry_limits::kHeartbeats; ++i) heartbeats.add_heartbeats();
  EXPECT_EQ(Call(&Registry::Heartbeat, heartbeats).status().message(),
            "heartbeats has 10001 elements: give 1 to 10000 in one call");
}

TEST_F(RegistryServiceTest, RegisteringAgainRaisesTheGeneration) {
  const int64_t first = Register(Instance("a", 10)).generation();
  const int64_t created = Shown("a").create_revision();
  const int64_t second = Register(Instance("a", 10)).generation();
  EXPECT_GT(second, first);
  EXPECT_EQ(Shown("a").create_revision(), created);
  EXPECT_FALSE(Found("a", first));
  EXPECT_TRUE(Found("a", second));
  EXPECT_TRUE(Found("a"));
}

TEST_F(RegistryServiceTest, HeartbeatOfAnUnknownInstanceIsNotFoundAndChangesNothing) {
  EXPECT_FALSE(Found("a"));
  EXPECT_EQ(kernel_.barriers(), 1) << "only a quorum can say that it is not there";
  EXPECT_EQ(kernel_.proposals(), 0);
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(RegistryServiceTest, HeartbeatThatChangesNothingIsNoProposal) {
  Register(Instance("a", 10));
  Register(Instance("p"));
  const int proposals = kernel_.proposals();
  EXPECT_TRUE(Found("a"));
  EXPECT_TRUE(Found("a", 0, INSTANCE_STATE_PASSING));
  EXPECT_TRUE(Found("p"));
  EXPECT_EQ(kernel_.proposals(), proposals);
}

TEST_F(RegistryServiceTest, ARegistrationDoesNotOvertakeAHeartbeatThatWaits) {
  Register(Instance("a", 30));
  ASSERT_TRUE(Found("a"));
  cairn::v1::HeartbeatRequest request;
  *request.add_heartbeats()->mutable_instance() = IdOf("a");
  request.mutable_heartbeats(0)->set_state(INSTANCE_STATE_CRITICAL);
  bool is_answered = false;
  service_->Heartbeat(Caller(std::make_shared<Login>(Login{.address = "10.0.0.1"}), nullptr), request,
                      [&](const auto& response) { is_answered = response.ok(); });
  kernel_.Settle();
  ASSERT_FALSE(is_answered);

  Register(Instance("a", 30));
  kernel_.fake_loop().Advance(HeartbeatBatcher::kInterval);
  kernel_.Settle();
  EXPECT_TRUE(is_answered);
  EXPECT_THAT(Ids(), ElementsAre("a"));
}

TEST_F(RegistryServiceTest, HeartbeatNamesANewState) {
  Register(Instance("a", 10));
  EXPECT_TRUE(Found("a", 0, INSTANCE_STATE_WARNING));
  EXPECT_EQ(Shown("a").state(), INSTANCE_STATE_WARNING);
}

TEST_F(RegistryServiceTest, ExpiredInstanceIsCriticalThenRevivedByItsHeartbeat) {
  const int64_t generation = Register(Instance("a", 10)).generation();
  Expire();
  EXPECT_TRUE(Shown("a").expired());
  EXPECT_EQ(Shown("a").state(), INSTANCE_STATE_CRITICAL);
  EXPECT_TRUE(Found("a", generation));
  EXPECT_FALSE(Shown("a").expired());
  EXPECT_EQ(Shown("a").state(), INSTANCE_STATE_PASSING);
}

TEST_F(RegistryServiceTest, AHeartbeatMayBeOfOneCheckAlone) {
  cairn::v1::Instance instance = Instance("a");
  for (const char* id : {"disk", "queue"}) {
    cairn::v1::Check* check = instance.add_checks();
    check->set_id(id);
    check->mutable_ttl()->set_ttl_s(10);
    check->set_begin_state(INSTANCE_STATE_PASSING);
  }
  Register(instance);
  const auto report = [this](const std::string& check, cairn::v1::InstanceState state) {
    cairn::v1::HeartbeatRequest request;
    *request.add_heartbeats()->mutable_instance() = IdOf("a");
    request.mutable_heartbeats(0)->set_check(check);
    request.mutable_heartbeats(0)->set_state(state);
    return Call(&Registry::Heartbeat, request);
  };
  const int proposals = kernel_.proposals();
  EXPECT_TRUE(report("disk", INSTANCE_STATE_PASSING)->not_found().empty());
  EXPECT_EQ(kernel_.proposals(), proposals) << "it renews a lease";
  EXPECT_TRUE(report("disk", INSTANCE_STATE_CRITICAL)->not_found().empty());
  EXPECT_EQ(Shown("a").check_status(0).state(), INSTANCE_STATE_CRITICAL);
  EXPECT_EQ(Shown("a").check_status(1).state(), INSTANCE_STATE_PASSING);
  Expire();
  EXPECT_EQ(Shown("a").check_status(1).state(), INSTANCE_STATE_CRITICAL);
  EXPECT_TRUE(report("queue", INSTANCE_STATE_PASSING)->not_found().empty());
  EXPECT_EQ(Shown("a").check_status(1).state(), INSTANCE_STATE_PASSING);
  EXPECT_EQ(report("none", INSTANCE_STATE_PASSING)->not_found_size(), 1);
  EXPECT_EQ(report("disk", {}).status().message(),
            "heartbeats[0]: it names the check disk and no state: give the state that it is in");
  EXPECT_LT(report(std::string(100'000, 'x'), {}).status().message().size(), 500u);
}

TEST_F(RegistryServiceTest, ExpiredInstanceIsRemovedInTheEndAndNotResurrected) {
  const int64_t generation = Register(Instance("a", 10)).generation();
  Expire();
  Expire();
  EXPECT_THAT(Ids(), IsEmpty());
  EXPECT_FALSE(Found("a", generation));
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(RegistryServiceTest, LeaseThatHasEndedWithoutThisMemberKnowingIsDecidedByTheLog) {
  const int64_t generation = Register(Instance("a", 10)).generation();
  kernel_.HoldRenewals();
  cairn::v1::HeartbeatRequest request;
  *request.add_heartbeats()->mutable_instance() = IdOf("a");
  request.mutable_heartbeats(0)->mutable_instance()->set_generation(generation);
  std::optional<absl::StatusOr<cairn::v1::HeartbeatResponse>> answer;
  service_->Heartbeat(Caller::Anonymous(), request, [&](auto response) { answer = std::move(response); });
  kernel_.Settle();
  Expire();  // on its way while the leader says that the lease is gone
  // As is another heartbeat, which revives it: what this one promises is counted from its own time.
  service_->Heartbeat(Caller::Anonymous(), request, [](auto) {});
  kernel_.Settle();
  EXPECT_FALSE(Shown("a").expired());
  ASSERT_EQ(kernel_.held_renewals(), 2u);
  kernel_.Answer(0, {ClientError::kOk, 0, 0});
  kernel_.Settle();
  EXPECT_FALSE(answer.has_value());
  ASSERT_EQ(kernel_.held_renewals(), 3u);
  kernel_.Answer(1, {ClientError::kOk, 10, 10});
  kernel_.Answer(2, {ClientError::kOk, 10, 10});
  kernel_.Settle();
  ASSERT_TRUE(answer.has_value() && answer->ok());
  EXPECT_THAT((*answer)->not_found(), IsEmpty());
  EXPECT_FALSE(Shown("a").expired());
}

TEST_F(RegistryServiceTest, AHeartbeatWithoutAGenerationFollowsARegistrationThatOvertakesIt) {
  const int64_t first = Register(Instance("a", 10)).generation();
  kernel_.HoldRenewals();
  cairn::v1::HeartbeatRequest request;
  for (const int64_t generation : {int64_t{0}, first}) {
    cairn::v1::InstanceId* id = request.add_heartbeats()->mutable_instance();
    *id = IdOf("a");
    id->set_generation(generation);
  }
  std::optional<absl::StatusOr<cairn::v1::HeartbeatResponse>> answer;
  service_->Heartbeat(Caller::Anonymous(), request, [&](auto response) { answer = std::move(response); });
  Register(Instance("a", 10));
  for (const size_t renewal : {0, 1}) kernel_.Answer(renewal, {ClientError::kOk, 0, 0});
  kernel_.Settle();
  ASSERT_EQ(kernel_.held_renewals(), 3u) << "the new lease is renewed";
  kernel_.Answer(2, {ClientError::kOk, 10, 10});
  kernel_.Settle();
  ASSERT_TRUE(answer.has_value() && answer->ok());
  EXPECT_THAT((*answer)->not_found(), ElementsAre(1));
}

TEST_F(RegistryServiceTest, HeartbeatsFailTogetherWithoutAQuorum) {
  Register(Instance("a", 10));
  kernel_.set_failure(ClientError::kTimeout);
  EXPECT_TRUE(absl::IsUnavailable(Heartbeat("a").status()));
}

TEST_F(RegistryServiceTest, DeregisterNamesThoseThatWereNotThere) {
  Register(Instance("a"));
  cairn::v1::DeregisterRequest request;
  *request.add_instances() = IdOf("x");
  *request.add_instances() = IdOf("a");
  const auto response = Call(&Registry::Deregister, request);
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_THAT(response->not_found(), ElementsAre(0u));
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(RegistryServiceTest, DrainStandsAboveASetStatusAboveWhatTheInstanceSays) {
  Register(Instance("a"));
  cairn::v1::SetStatusRequest set;
  *set.mutable_instance() = IdOf("a");
  set.set_state(INSTANCE_STATE_CRITICAL);
  EXPECT_EQ(Call(&Registry::SetStatus, set)->instance().state(), INSTANCE_STATE_CRITICAL);
  cairn::v1::DrainRequest drain;
  *drain.mutable_instance() = IdOf("a");
  EXPECT_EQ(Call(&Registry::Drain, drain)->instance().state(), INSTANCE_STATE_DRAINING);
  drain.set_cancel(true);
  EXPECT_EQ(Call(&Registry::Drain, drain)->instance().state(), INSTANCE_STATE_CRITICAL);
  Register(Instance("a"));
  EXPECT_EQ(Shown("a").state(), INSTANCE_STATE_CRITICAL) << "it survives a registration";
  set.set_state(cairn::v1::INSTANCE_STATE_UNSPECIFIED);
  EXPECT_EQ(Call(&Registry::SetStatus, set)->instance().state(), INSTANCE_STATE_PASSING);
}

TEST_F(RegistryServiceTest, ErrorsNameTheInstance) {
  cairn::v1::DrainRequest drain;
  *drain.mutable_instance() = IdOf("a");
  const absl::Status status = Call(&Registry::Drain, drain).status();
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_THAT(std::string(status.message()), testing::StartsWith("default/web/a: "));
}

TEST_F(RegistryServiceTest, DiscoverSelectsAndLimits) {
  Register(Instance("a"));
  Register(Instance("b"));
  cairn::v1::Instance ill = Instance("c");
  ill.set_state(INSTANCE_STATE_CRITICAL);
  Register(ill);
  cairn::v1::DiscoverRequest request;
  request.set_limit(2);
  EXPECT_THAT(Ids(request), ElementsAre("a", "b"));
  EXPECT_TRUE(Discover(request)->more());
  request.mutable_selector()->set_only_healthy(true);
  EXPECT_FALSE(Discover(request)->more());
  request.set_limit(0);
  EXPECT_THAT(Ids(request), ElementsAre("a", "b"));
}

TEST_F(RegistryServiceTest, LinearizableReadsNeedAQuorumAndStaleOnesTellTheirAge) {
  Register(Instance("a"));
  kernel_.set_failure(ClientError::kTimeout);
  kernel_.set_time_without_leader(absl::Milliseconds(1500));
  const absl::Status status = Discover().status();
  EXPECT_TRUE(absl::IsUnavailable(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr("read.stale"));
  cairn::v1::DiscoverRequest request;
  request.mutable_read()->set_stale(true);
  EXPECT_EQ(Discover(request)->header().age_ms(), 1500u);
  request.mutable_read()->set_max_age_ms(1500);
  EXPECT_TRUE(Discover(request).ok());
  request.mutable_read()->set_max_age_ms(1499);
  EXPECT_TRUE(absl::IsUnavailable(Discover(request).status()));
}

TEST_F(RegistryServiceTest, PickIsStaleUnlessItIsToBeLinearizable) {
  Register(Instance("a"));
  const int barriers = kernel_.barriers();
  cairn::v1::PickRequest request;
  request.set_service("web");
  const auto picked = Call(&Registry::Pick, request);
  ASSERT_TRUE(picked.ok()) << picked.status();
  EXPECT_EQ(picked->instance().id(), "a");
  EXPECT_EQ(picked->header().revision(), Discover()->header().revision());
  EXPECT_EQ(kernel_.barriers(), barriers + 1) << "of the Discover alone";
  kernel_.set_failure(ClientError::kTimeout);
  kernel_.set_time_without_leader(absl::Milliseconds(1500));
  EXPECT_EQ(Call(&Registry::Pick, request)->header().age_ms(), 1500u);
  request.set_max_age_ms(1499);
  EXPECT_TRUE(absl::IsUnavailable(Call(&Registry::Pick, request).status()));
  request.clear_max_age_ms();
  request.set_linearizable(true);
  EXPECT_TRUE(absl::IsUnavailable(Call(&Registry::Pick, request).status()));
}

TEST_F(RegistryServiceTest, NothingIsSaidBeforeTheMemberHasCaughtUpAfterItsStart) {
  kernel_.set_catching_up(true);
  cairn::v1::DiscoverRequest discover;
  discover.set_service("web");
  discover.mutable_read()->set_stale(true);
  EXPECT_TRUE(absl::IsUnavailable(Discover(discover).status()));
  cairn::v1::PickRequest pick;
  pick.set_service("web");
  EXPECT_TRUE(absl::IsUnavailable(Call(&Registry::Pick, pick).status()));
  FakeWatchSink sink;
  cairn::v1::WatchRequest watch;
  watch.set_service("web");
  EXPECT_TRUE(absl::IsUnavailable(service_->Watch(Caller::Anonymous(), watch, "", &sink).status()));
  kernel_.set_catching_up(false);
  EXPECT_TRUE(Discover(discover).ok());
  EXPECT_TRUE(service_->Watch(Caller::Anonymous(), watch, "", &sink).ok());
}

TEST_F(RegistryServiceTest, PickSaysWhyThereIsNothingToPick) {
  cairn::v1::PickRequest request;
  request.set_service("web");
  EXPECT_TRUE(absl::IsNotFound(Call(&Registry::Pick, request).status()));
  Register(Instance("a", 10));
  request.add_avoid_ids("a");
  const absl::Status avoided = Call(&Registry::Pick, request).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(avoided));
  EXPECT_THAT(std::string(avoided.message()),
              HasSubstr("none of the 1 instances of \"web\" can be used but those to be avoided"));
  request.clear_avoid_ids();
  EXPECT_TRUE(Call(&Registry::Pick, request).ok());
  EXPECT_TRUE(Found("a", 0, INSTANCE_STATE_CRITICAL));
  const absl::Status critical = Call(&Registry::Pick, request).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(critical));
  EXPECT_THAT(std::string(critical.message()), HasSubstr("none of the 1 instances of \"web\" can be used: "));
  request.mutable_selector()->set_version("2");
  EXPECT_TRUE(absl::IsNotFound(Call(&Registry::Pick, request).status()));
}

TEST_F(RegistryServiceTest, ReadWaitsForItsRevision) {
  Register(Instance("a"));
  const int64_t now = Discover()->header().revision();
  cairn::v1::DiscoverRequest request;
  request.set_service("web");
  request.mutable_read()->set_stale(true);
  request.mutable_read()->set_min_revision(now + 1);
  std::optional<absl::StatusOr<cairn::v1::DiscoverResponse>> answer;
  service_->Discover(Caller::Anonymous(), request, [&](auto response) { answer = std::move(response); });
  kernel_.Settle();
  EXPECT_FALSE(answer.has_value());
  Register(Instance("b"));
  kernel_.Settle();
  ASSERT_TRUE(answer.has_value() && answer->ok());
  EXPECT_EQ((*answer)->instances_size(), 2);
}

TEST_F(RegistryServiceTest, ReadOfARevisionThatDoesNotComeFailsInTheEnd) {
  cairn::v1::DiscoverRequest request;
  request.set_service("web");
  request.mutable_read()->set_min_revision(1000);
  std::optional<absl::StatusOr<cairn::v1::DiscoverResponse>> answer;
  service_->Discover(Caller::Anonymous(), request, [&](auto response) { answer = std::move(response); });
  kernel_.fake_loop().Advance(registry_limits::kReadTimeLimit);
  ASSERT_TRUE(answer.has_value());
  EXPECT_THAT(std::string(answer->status().message()),
              HasSubstr("has not reached min_revision 1000 within 5s"));
}

TEST_F(RegistryServiceTest, ListsServicesInPagesAcrossNamespaces) {
  for (const auto& [name_space, service] :
       std::vector<std::pair<std::string, std::string>>{{"b", "x"}, {"", "web"}, {"", "db"}, {"a", "web"}}) {
    cairn::v1::Instance instance = Instance("i");
    instance.set_namespace_(name_space);
    instance.set_service(service);
    instance.add_tags("t");
    Register(instance);
  }
  cairn::v1::ListServicesRequest request;
  const auto own = Call(&Registry::ListServices, request);
  ASSERT_EQ(own->services_size(), 2);
  EXPECT_EQ(own->services(0).service(), "db");
  EXPECT_EQ(own->services(1).service(), "web");
  EXPECT_EQ(own->services(0).instances(), 1u);
  EXPECT_EQ(own->services(0).healthy(), 1u);
  EXPECT_THAT(own->services(0).tags(), ElementsAre("t"));
  request.set_all_namespaces(true);
  request.set_limit(1);
  std::vector<std::string> names;
  for (bool more = true; more;) {
    const auto page = Call(&Registry::ListServices, request);
    ASSERT_TRUE(page.ok() && page->services_size() == 1);
    names.push_back(page->services(0).namespace_() + "/" + page->services(0).service());
    request.set_after_namespace(page->services(0).namespace_());
    request.set_after_service(page->services(0).service());
    more = page->more();
  }
  EXPECT_THAT(names, ElementsAre("a/web", "b/x", "default/db", "default/web"));
}

TEST_F(RegistryServiceTest, CatalogIsReadFromTheStoreAtTheStart) {
  Register(Instance("a", 10));
  Register(Instance("b"));
  const std::string before = Discover()->instances(0).SerializeAsString();
  Open();
  EXPECT_THAT(Ids(), ElementsAre("a", "b"));
  EXPECT_EQ(Discover()->instances(0).SerializeAsString(), before);
}

TEST_F(RegistryServiceTest, ListedServicesShowTheSameRevisionAfterARestart) {
  Register(Instance("a"));
  Register(Instance("b"));
  const RegistryScope scope{"default", "web"};
  const storage::Revision before = service_->ChangedAt(scope);
  std::optional<bool> changed;
  const auto wait = service_->WaitForChange(scope, before, absl::Minutes(1), [&](bool c) { changed = c; });
  cairn::v1::DeregisterRequest request;
  *request.add_instances() = IdOf("b");
  ASSERT_TRUE(Call(&Registry::Deregister, request).ok());
  kernel_.Settle();
  EXPECT_EQ(changed, true) << "a removal wakes those who wait";
  EXPECT_GT(service_->ChangedAt(scope), before);
  const auto listed = [this] {
    const auto response = Call(&Registry::ListServices, cairn::v1::ListServicesRequest());
    return response.ok() && response->services_size() == 1 ? response->services(0).mod_revision() : -1;
  };
  EXPECT_EQ(listed(), Shown("a").mod_revision());
  Open();
  EXPECT_EQ(listed(), Shown("a").mod_revision());
}

TEST_F(RegistryServiceTest, WritesOfEtcdsSpaceWakeNobody) {
  Register(Instance("a"));
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("web");
  const auto watch = service_->Watch(Caller::Anonymous(), request, "peer", &sink);
  ASSERT_TRUE(watch.ok());
  kernel_.Settle();
  bool woken = false;
  const RegistryScope scope{"default", "web"};
  const auto wait = service_->WaitForChange(scope, service_->ChangedAt(scope), absl::Minutes(5),
                                            [&](bool) { woken = true; });
  const int responses = sink.responses;
  for (int i = 0; i < 100; ++i) {
    internal::Command put;
    put.mutable_put()->set_key("i" + std::to_string(i));
    kernel_.Propose(Caller::Anonymous(), std::move(put), [](storage::Result&&) {});
  }
  kernel_.Settle();
  EXPECT_EQ(sink.responses, responses);
  EXPECT_FALSE(woken);
  Register(Instance("b"));
  kernel_.Settle();
  EXPECT_EQ(sink.responses, responses + 1);
  EXPECT_TRUE(woken);
}

TEST_F(RegistryServiceTest, WaitEndsWithFalseAtItsTimeoutAndIsCancelledByItsHandle) {
  std::optional<bool> first, second;
  const RegistryScope all;
  const auto wait =
      service_->WaitForChange(all, service_->ChangedAt(all), absl::Seconds(1), [&](bool c) { first = c; });
  service_->WaitForChange(all, service_->ChangedAt(all), absl::Seconds(1), [&](bool c) { second = c; });
  kernel_.fake_loop().Advance(absl::Seconds(1));
  EXPECT_EQ(first, false);
  EXPECT_EQ(second, std::nullopt);
}

TEST_F(RegistryServiceTest, WaitForWhatHasChangedAlreadyIsAnsweredAtOnce) {
  const storage::Revision before = service_->ChangedAt({"default", "web"});
  Register(Instance("a"));
  std::optional<bool> changed;
  const auto wait =
      service_->WaitForChange({"default", "web"}, before, absl::Minutes(1), [&](bool c) { changed = c; });
  kernel_.Settle();
  EXPECT_EQ(changed, true);
}

TEST_F(RegistryServiceTest, SubscribersAreGatheredAndWhoDoesNotAnswerIsNamed) {
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("web");
  request.set_client_name("here");
  const auto watch = service_->Watch(Caller::Anonymous(), request, "10.0.0.9:1", &sink);
  kernel_.Settle();
  auto response = Call(&Registry::Subscribers, cairn::v1::SubscribersRequest());
  ASSERT_TRUE(response.ok());
  ASSERT_EQ(response->subscribers_size(), 1);
  EXPECT_EQ(response->subscribers(0).client_name(), "here");
  ASSERT_EQ(response->unanswered_size(), 1);
  EXPECT_EQ(response->unanswered(0).member_id(), 8u);
  EXPECT_EQ(response->unanswered(0).reason(), "no answer within 1s");

  cairn::v1::Subscriber* there = queries_.answers[8].add_subscribers();
  there->set_service("db");
  there->set_client_name("there");
  response = Call(&Registry::Subscribers, cairn::v1::SubscribersRequest());
  EXPECT_EQ(response->subscribers_size(), 2);
  EXPECT_EQ(response->unanswered_size(), 0);
  cairn::v1::SubscribersRequest limited;
  limited.set_limit(1);
  response = Call(&Registry::Subscribers, limited);
  EXPECT_EQ(response->subscribers_size(), 1);
  EXPECT_TRUE(response->more());

  cairn::v1::SubscribersRequest paged;
  paged.mutable_page();
  EXPECT_EQ(Call(&Registry::Subscribers, paged)->subscribers_size(), 2);
  queries_.answers[8].set_more(true);
  EXPECT_TRUE(Call(&Registry::Subscribers, paged)->more());
}

TEST_F(RegistryServiceTest, AnswersOtherMembersWhoAskForItsSubscribers) {
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("web");
  const auto watch = service_->Watch(Caller::Anonymous(), request, "10.0.0.9:1", &sink);
  cairn::v1::SubscribersRequest question;
  question.set_limit(10);
  cairn::v1::SubscribersResponse answer;
  ASSERT_TRUE(answer.ParseFromString(queries_.handler(question.SerializeAsString())));
  EXPECT_EQ(answer.subscribers_size(), 1);
}

TEST_F(RegistryServiceTest, StopEndsWatchesAndAnswersWhatWaits) {
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("web");
  const auto watch = service_->Watch(Caller::Anonymous(), request, "peer", &sink);
  std::optional<bool> changed;
  const auto wait =
      service_->WaitForChange({}, storage::Revision(1000), absl::Minutes(1), [&](bool c) { changed = c; });
  cairn::v1::DiscoverRequest read;
  read.set_service("web");
  read.mutable_read()->set_min_revision(1000);
  std::optional<absl::StatusOr<cairn::v1::DiscoverResponse>> answer;
  service_->Discover(Caller::Anonymous(), read, [&](auto response) { answer = std::move(response); });
  service_->Stop();
  EXPECT_TRUE(sink.end.has_value());
  EXPECT_EQ(changed, false);
  ASSERT_TRUE(answer.has_value());
  EXPECT_TRUE(absl::IsUnavailable(answer->status()));
  EXPECT_TRUE(absl::IsUnavailable(Discover().status()));
}

TEST_F(RegistryServiceTest, NamesMayBeAnyText) {
  EXPECT_EQ(Register(Instance("größe")).code(), 0);
  EXPECT_THAT(Ids(), ElementsAre("größe"));
}

TEST_F(RegistryServiceTest, ChecksMayBeSlowAndWarnFirst) {
  std::vector<cairn::v1::Instance> instances(4, Instance("a"));
  for (cairn::v1::Instance& instance : instances) {
    cairn::v1::Check* check = instance.add_checks();
    check->set_id("alive");
    check->set_port(80);
    check->mutable_tcp();
  }
  instances[0].mutable_checks(0)->set_timeout_ms(10'001);
  instances[1].mutable_checks(0)->set_interval_ms(3'600'001);
  instances[2].mutable_checks(0)->set_warning_after(1);
  instances[3].mutable_checks(0)->mutable_ttl()->set_ttl_s(86'401);
  for (const cairn::v1::Instance& instance : instances) EXPECT_EQ(Register(instance).error(), "");
}

TEST_F(RegistryServiceTest, WatchRefusesWhatNoServiceCanBeCalled) {
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("a\tb");
  EXPECT_TRUE(absl::IsInvalidArgument(service_->Watch(Caller::Anonymous(), request, "peer", &sink).status()));
  request.set_service("web");
  request.set_after_revision(-1);
  EXPECT_TRUE(absl::IsInvalidArgument(service_->Watch(Caller::Anonymous(), request, "peer", &sink).status()));
}

TEST_F(RegistryServiceTest, APlanIsOneCommandAndIsMadeAgainAfterAConflict) {
  Register(Instance("old"));
  int attempts = 0;
  std::optional<absl::Status> result;
  const int before = kernel_.proposals();
  service_->Change(
      Caller::Anonymous(),
      [&](InstancePlan* plan) {
        plan->steps.push_back({InstanceStep::Kind::kRegister, Instance("new")});
        plan->Add(InstanceStep::Kind::kRemove, service_->FindInstance("default", "web", "old")->shown);
        if (++attempts == 1) plan->steps.back().instance.set_generation(1'000);
        EXPECT_EQ(service_->FindInstance("default", "web", "new"), nullptr);
        return absl::OkStatus();
      },
      [&result](absl::Status status) { result = std::move(status); });
  kernel_.Settle();
  EXPECT_EQ(result, absl::OkStatus());
  EXPECT_EQ(kernel_.proposals() - before, 2);
  EXPECT_THAT(Ids(), ElementsAre("new"));
}

TEST_F(RegistryServiceTest, ALargePlanIsCarriedOutInParts) {
  const int before = kernel_.proposals();
  service_->Change(
      Caller::Anonymous(),
      [](InstancePlan* plan) {
        for (int i = 0; i < 150; ++i)
          plan->steps.push_back({InstanceStep::Kind::kRegister, Instance(std::to_string(i))});
        return absl::OkStatus();
      },
      [](const absl::Status& status) { EXPECT_TRUE(status.ok()) << status; });
  kernel_.Settle();
  EXPECT_EQ(kernel_.proposals() - before, 3);
  EXPECT_EQ(Ids().size(), 150U);
}

}  // namespace
}  // namespace cairn::server
