#include "server/api/registry/plain_registry.h"

#include <string>

#include "gmock/gmock.h"
#include "tests/unit/server/api/registry/fake_registry.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

class PlainRegistryTest : public ::testing::Test {
 protected:
  PlainRegistryTest() {
    RegisterPlainRegistry(
        router_, registry_, [this] { return has_leader_; }, [this] { return leader_is_lost_; });
  }

  HttpResponse Register(const std::string& name, const std::string& address) {
    return Ask(router_, "POST", "/register", R"({"name":")" + name + R"(","address":")" + address + R"("})");
  }
  std::string Discover(const std::string& name) { return Ask(router_, "GET", "/discover/" + name).body; }

  bool has_leader_ = false;
  bool leader_is_lost_ = false;
  FakeRegistry registry_;
  HttpRouter router_{HttpRouter::Errors::kJson};
};

TEST_F(PlainRegistryTest, WhatIsRegisteredIsDiscoveredUntilItIsUnregistered) {
  EXPECT_EQ(Register("service1", "192.168.1.1").body,
            "{\"name\":\"service1\",\"address\":\"192.168.1.1\"}\n");
  EXPECT_EQ(Discover("service1"), "{\"address\":\"192.168.1.1\"}\n");
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/service1").body, "{\"name\":\"service1\",\"removed\":1}\n");
  EXPECT_EQ(Ask(router_, "GET", "/discover/service1").status, 404);
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/service1").status, 404);
}

TEST_F(PlainRegistryTest, AnAddressIsAPermanentInstanceOfTheDefaultNamespace) {
  Register("web", "10.0.0.1:8080");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.0.0.1:8080");
  ASSERT_NE(instance, nullptr);
  EXPECT_EQ(instance->address(), "10.0.0.1");
  ASSERT_EQ(instance->ports_size(), 1);
  EXPECT_EQ(instance->ports(0).number(), 8080u);
  EXPECT_EQ(instance->ttl_s(), 0u);
  Register("web", "10.0.0.1:8080");
  EXPECT_EQ(registry_.instances().size(), 1u);
}

TEST_F(PlainRegistryTest, EveryFormOfAnAddressComesBackAsItWas) {
  for (const std::string address : {"192.168.1.1", "192.168.1.1:80", "db.example", "db.example:5432", "::1",
                                    "[::1]:80", "2001:db8::7", "[2001:db8::7]:65535"}) {
    const auto instance = InstanceOfAddress("a", address);
    ASSERT_TRUE(instance.ok()) << address;
    EXPECT_EQ(AddressOfInstance(*instance), address);
    EXPECT_TRUE(std::isalnum(instance->id().front())) << "an id begins with a letter or digit";
  }
  EXPECT_NE(InstanceOfAddress("a", "[::1]:80")->id(), InstanceOfAddress("a", "::1:80")->id());
  for (const std::string address :
       {"a:0", "a:65536", "a:080", "a:", ":80x", "[::1", "[::1]80", "[::1]:", "[a]:80"}) {
    EXPECT_FALSE(InstanceOfAddress("a", address).ok()) << address;
  }
}

TEST_F(PlainRegistryTest, WhichAddressIsAnsweredIsPickedAsAtEveryOtherDoor) {
  Register("web", "10.0.0.1");
  Discover("web");
  ASSERT_EQ(registry_.pick_requests.size(), 1u);
  cairn::v1::PickRequest asked;
  asked.set_service("web");
  asked.set_linearizable(true);
  EXPECT_EQ(registry_.pick_requests[0].SerializeAsString(), asked.SerializeAsString());
}

TEST_F(PlainRegistryTest, AddressesThatCannotBeUsedAreNotAnswered) {
  Register("web", "10.0.0.1");
  Register("web", "10.0.0.2");
  registry_.SetState("web", "10.0.0.1", cairn::v1::INSTANCE_STATE_CRITICAL);
  EXPECT_EQ(Discover("web"), "{\"address\":\"10.0.0.2\"}\n");
  registry_.SetState("web", "10.0.0.2", cairn::v1::INSTANCE_STATE_DRAINING);
  const HttpResponse none = Ask(router_, "GET", "/discover/web");
  EXPECT_EQ(none.status, 503);
  EXPECT_THAT(none.body, HasSubstr("none can be used"));
  EXPECT_THAT(none.body, HasSubstr("shows their states"));
}

TEST_F(PlainRegistryTest, OneAddressAloneCanBeTakenAway) {
  Register("web", "10.0.0.1");
  Register("web", "10.0.0.2");
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/web?address=10.0.0.1").status, 200);
  EXPECT_EQ(registry_.instances().size(), 1u);
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/web?address=10.0.0.1").status, 404);
}

TEST_F(PlainRegistryTest, AnEmptyAddressDoesNotStandForAll) {
  Register("web", "10.0.0.1");
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/web?address=").status, 400);
  EXPECT_EQ(Ask(router_, "DELETE", "/unregister/web?address").status, 400);
  EXPECT_EQ(registry_.instances().size(), 1u);
}

TEST_F(PlainRegistryTest, UnregisteringManyAddressesTakesThemAll) {
  for (int i = 0; i < 2500; ++i) Register("web", "host-" + std::to_string(i));
  EXPECT_THAT(Ask(router_, "DELETE", "/unregister/web").body, HasSubstr("\"removed\":2500"));
  EXPECT_TRUE(registry_.instances().empty());
}

TEST_F(PlainRegistryTest, WithoutAQuorumItAnswersWithWhatItHas) {
  Register("web", "10.0.0.1");
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  const HttpResponse answer = Ask(router_, "GET", "/discover/web");
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.body, "{\"address\":\"10.0.0.1\"}\n");
  ASSERT_EQ(answer.headers.size(), 1u);
  EXPECT_EQ(answer.headers[0], std::pair(std::string("x-cairn-stale-ms"), std::string("1500")));
  registry_.writes = absl::UnavailableError("no leader");
  EXPECT_EQ(Register("web", "10.0.0.2").status, 503);
}

TEST_F(PlainRegistryTest, WithoutAQuorumForLongItAsksForNone) {
  Register("web", "10.0.0.1");
  registry_.linearizable_reads = absl::UnavailableError("timed out");
  leader_is_lost_ = true;
  const HttpResponse answer = Ask(router_, "GET", "/discover/web");
  EXPECT_EQ(answer.body, "{\"address\":\"10.0.0.1\"}\n");
  ASSERT_EQ(answer.headers.size(), 1u);
  EXPECT_EQ(answer.headers[0].first, "x-cairn-stale-ms");
  ASSERT_EQ(registry_.pick_requests.size(), 1u);
  EXPECT_FALSE(registry_.pick_requests[0].linearizable());
}

TEST_F(PlainRegistryTest, WhatAMemberHasThatIsBehindItsLeaderIsNoAnswer) {
  has_leader_ = true;
  registry_.linearizable_reads = absl::UnavailableError("timed out");
  EXPECT_EQ(Ask(router_, "GET", "/discover/web").status, 503);
}

TEST_F(PlainRegistryTest, ErrorsSayWhatHappenedAndWhatToDo) {
  for (const std::string body : {"", "no json", "[]", "{}", R"({"name":"a"})", R"({"name":1,"address":"b"})",
                                 R"({"name":"a","address":"b:x"})", R"({"name":"","address":"b"})"}) {
    const HttpResponse refused = Ask(router_, "POST", "/register", body);
    EXPECT_EQ(refused.status, 400) << body;
    EXPECT_EQ(refused.content_type, "application/json");
    EXPECT_THAT(refused.body, HasSubstr("\"code\":\"INVALID_ARGUMENT\",\"message\":\""));
    EXPECT_THAT(refused.body, HasSubstr("\",\"hint\":\""));
  }
  EXPECT_EQ(
      Ask(router_, "GET", "/discover/none").body,
      "{\"code\":\"NOT_FOUND\",\"message\":\"no address is registered for \\\"none\\\"\",\"hint\":\"POST "
      "/register adds one\"}\n");
}

}  // namespace
}  // namespace cairn::server
