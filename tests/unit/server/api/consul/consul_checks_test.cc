// Checks of Consul's services and nodes: registered, reported, shown.
#include "server/api/consul/shared/consul_checks.h"

#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/names/names.h"
#include "gmock/gmock.h"
#include "tests/unit/server/api/consul/consul_fixture.h"

namespace cairn::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// --- Checks ---

TEST_F(ConsulTest, WhatMembersCanRunBecomesChecksOfTheInstance) {
  Put("/v1/agent/service/register",
      R"({"Name":"web","ID":"x","Port":80,"Checks":[
          {"HTTP":"https://localhost:8443/health?deep=1","Interval":"5s","Timeout":"2s","TLSSkipVerify":true,
           "FailuresBeforeCritical":2,"Name":"deep"},
          {"TCP":"10.1.1.1:81","Interval":"10s","CheckID":"port"},
          {"GRPC":"127.0.0.1:90/shop.Cart","Interval":"10s"},
          {"TTL":"30s"}]})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/x");
  ASSERT_NE(instance, nullptr);
  ASSERT_EQ(instance->checks_size(), 4);
  const cairn::v1::Check& http = instance->checks(0);
  EXPECT_EQ(http.id(), "service:x:1") << "as Consul numbers those without an id";
  EXPECT_EQ(http.http().path(), "/health?deep=1");
  EXPECT_TRUE(http.http().tls() && http.http().tls_skip_verify());
  EXPECT_EQ(http.port(), 8443u);
  EXPECT_EQ(http.interval_ms(), 5'000u);
  EXPECT_EQ(http.timeout_ms(), 2'000u);
  EXPECT_EQ(http.passing_after(), 1u);
  EXPECT_EQ(http.failing_after(), 2u);
  EXPECT_EQ(instance->checks(1).id(), "port");
  EXPECT_TRUE(instance->checks(1).has_tcp());
  EXPECT_EQ(instance->checks(1).port(), 81u);
  EXPECT_EQ(instance->checks(2).id(), "service:x:3");
  EXPECT_EQ(instance->checks(2).grpc().service(), "shop.Cart");
  EXPECT_EQ(instance->checks(3).ttl().ttl_s(), 30u);
  Put("/v1/agent/check/deregister/port");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 3);
  EXPECT_EQ(Call("PUT", "/v1/agent/check/deregister/port").status, 404);
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"new","TCP":"127.0.0.1:82","Interval":"1s"})");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 4);
  Put("/v1/agent/check/pass/service:x:4");
  EXPECT_EQ(Call("PUT", "/v1/agent/check/pass/new").status, 404) << "members say what becomes of that";
}

TEST_F(ConsulTest, AnIdNamesOneCheck) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Check":{"TTL":"10s"}})");
  Put("/v1/agent/check/register",
      R"({"ServiceID":"x","Name":"alive","TCP":"127.0.0.1:82","Interval":"100ms","Timeout":"10s"})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/x");
  ASSERT_EQ(instance->checks_size(), 2);
  EXPECT_EQ(instance->checks(1).id(), "alive") << "without an id the name is it";
  EXPECT_EQ(instance->checks(1).interval_ms(), 1'000u);
  EXPECT_EQ(instance->checks(1).timeout_ms(), 10'000u);
  Put("/v1/agent/check/register",
      R"({"ServiceID":"x","ID":"service:x","HTTP":"http://127.0.0.1:82/","Interval":"10s"})");
  instance = registry_.Find("web", "10.1.1.1/x");
  ASSERT_EQ(instance->checks_size(), 2);
  EXPECT_TRUE(instance->checks(1).has_http());
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"alive","TTL":"10s"})");
  instance = registry_.Find("web", "10.1.1.1/x");
  ASSERT_EQ(instance->checks_size(), 2);
  EXPECT_TRUE(instance->checks(1).has_ttl());
}

TEST_F(ConsulTest, AServiceThatRegistersAgainKeepsTheChecksThatItDoesNotName) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Check":{"TTL":"10s"}})");
  Put("/v1/agent/check/register",
      R"({"ServiceID":"x","ID":"port","Name":"the port","TCP":"127.0.0.1:82","Interval":"10s"})");
  Put("/v1/agent/check/pass/service:x");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Port":81})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/x");
  EXPECT_EQ(instance->ports(0).number(), 81u);
  EXPECT_EQ(instance->state(), cairn::v1::INSTANCE_STATE_PASSING) << "as it was reported";
  ASSERT_EQ(instance->checks_size(), 2);
  EXPECT_EQ(Get("/v1/agent/checks").size(), 1u) << "the other has not come to anything yet";
  registry_.SetCheckState("web", "10.1.1.1/x", cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(Get("/v1/agent/checks")["port"]["Name"], "the port");
  Put("/v1/agent/service/register?replace-existing-checks=true", R"({"Name":"web","ID":"x"})");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 0);
}

TEST_F(ConsulTest, OfTwoChecksThatAreRegisteredAtOnceNoneIsLost) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  const auto other = [this](const std::string& path, const std::string& body) {
    registry_.meanwhile = [this, path, body] { Put(path, body); };
  };
  other("/v1/agent/check/register", R"({"ServiceID":"x","ID":"a","TCP":"127.0.0.1:81","Interval":"10s"})");
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"b","TCP":"127.0.0.1:82","Interval":"10s"})");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 2);
  other("/v1/agent/check/register", R"({"ServiceID":"x","ID":"c","TCP":"127.0.0.1:83","Interval":"10s"})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Port":80})");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 3);
  other("/v1/agent/service/deregister/x", "");
  EXPECT_EQ(Call("PUT", "/v1/agent/check/register", R"({"ServiceID":"x","ID":"d","TTL":"10s"})").status, 404);
  EXPECT_TRUE(registry_.instances().empty()) << "nothing brings back what was removed";
}

TEST_F(ConsulTest, ACheckMayBeginInAStateAndTakeItsServiceAlong) {
  Put("/v1/agent/service/register",
      R"({"Name":"web","ID":"x","Checks":[
          {"HTTP":"http://127.0.0.1:80/","Interval":"10s","Status":"passing","DeregisterCriticalServiceAfter":"90s"},
          {"TCP":"127.0.0.1:80","Interval":"10s","DeregisterCriticalServiceAfter":"5s"}]})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/x");
  EXPECT_EQ(instance->checks(0).begin_state(), cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(instance->checks(0).remove_after_s(), 90u);
  EXPECT_EQ(instance->checks(1).begin_state(), cairn::v1::INSTANCE_STATE_UNSPECIFIED);
  EXPECT_EQ(instance->checks(1).remove_after_s(), 60u) << "a minute at least, as in Consul";
}

TEST_F(ConsulTest, AnyTextNamesACheck) {
  const std::string long_id(100, 'x');
  const std::vector<std::pair<std::string, std::string>> ids = {// and as in a path
                                                                {"is it alive?", "is%20it%20alive%3F"},
                                                                {"service:shop/web", "service:shop/web"},
                                                                {long_id, long_id}};
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"shop/web"})");
  for (const auto& [id, in_path] : ids) {
    Put("/v1/agent/check/register",
        Json({{"ServiceID", "shop/web"}, {"ID", id}, {"TCP", "127.0.0.1:81"}, {"Interval", "10s"}}).dump());
    EXPECT_TRUE(CheckRegistration(*registry_.Find("web", "10.1.1.1/shop/web")).ok()) << id;
    registry_.SetCheckState("web", "10.1.1.1/shop/web", cairn::v1::INSTANCE_STATE_PASSING);
    EXPECT_EQ(Get("/v1/agent/checks")[id]["Status"], "passing");
    Put("/v1/agent/check/deregister/" + in_path);
    EXPECT_EQ(registry_.Find("web", "10.1.1.1/shop/web")->checks_size(), 0);
    EXPECT_EQ(registry_.Find("web", "10.1.1.1/shop/web")->metadata_size(), 0);
  }
}

TEST_F(ConsulTest, EachCheckIsShownWithItsOwnState) {
  Put("/v1/agent/service/register",
      R"({"Name":"web","ID":"x","Checks":[{"TTL":"10s","Status":"passing"},
          {"TCP":"10.1.1.1:81","Interval":"10s","CheckID":"port"}]})");
  for (const auto& [state, report, ttl] :
       {std::tuple(cairn::v1::INSTANCE_STATE_STARTING, "pass", "passing"),
        std::tuple(cairn::v1::INSTANCE_STATE_PASSING, "fail", "critical"),
        std::tuple(cairn::v1::INSTANCE_STATE_CRITICAL, "warn", "warning")}) {
    registry_.SetCheckState("web", "10.1.1.1/x", state);
    Put(std::string("/v1/agent/check/") + report + "/service:x:1");
    const Json checks = Get("/v1/agent/checks");
    EXPECT_EQ(checks["port"]["Status"], StatusOf(state));
    EXPECT_EQ(checks["service:x:1"]["Status"], ttl);
  }
  EXPECT_EQ(Get("/v1/health/state/warning").size(), 1u) << "of the two checks one";
  EXPECT_EQ(Get("/v1/health/state/any").size(), 3u) << "with serfHealth";
}

TEST_F(ConsulTest, AnInstanceThatIsHeldIsGivenOutWithChecksThatSaySo) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance* instance = request.add_instances();
  instance->set_service("web");
  instance->set_id("10.2.2.2:80");
  instance->set_address("10.2.2.2");
  instance->set_ttl_s(10);
  instance->set_expired(true);
  instance->set_held(true);
  registry_.Register(Caller::Anonymous(), request, [](auto) {});
  const Json entries = Get("/v1/health/service/web?passing");
  ASSERT_EQ(entries.size(), 1u);
  const Json check = entries[0]["Checks"][0];
  EXPECT_EQ(check["Status"], "passing");
  EXPECT_THAT(check["Output"].get<std::string>(), AllOf(HasSubstr("held"), HasSubstr("TTL expired")));
  EXPECT_EQ(Get("/v1/health/checks/web")[0]["Status"], "critical") << "what it has really come to";
}

TEST_F(ConsulTest, ATtlCheckIsCriticalUntilItIsReportedPassing) {
  Put("/v1/agent/service/register", kWebWithTtl);
  Json check = Get("/v1/agent/checks")["service:web-1"];
  EXPECT_EQ(check["Status"], "critical");
  EXPECT_EQ(check["ServiceName"], "web");
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 0u);
  Put("/v1/agent/check/pass/service:web-1?note=fine");
  check = Get("/v1/agent/checks")["service:web-1"];
  EXPECT_EQ(check["Status"], "passing");
  EXPECT_EQ(check["Output"], "fine");
  EXPECT_EQ(Get("/v1/health/service/web?passing=1").size(), 1u);
  Put("/v1/agent/check/warn/service:web-1");
  EXPECT_EQ(Get("/v1/health/state/warning").size(), 1u);
  Put("/v1/agent/check/update/service:web-1", R"({"Status":"critical","Output":"no disk"})");
  EXPECT_EQ(Get("/v1/health/checks/web")[0]["Output"], "no disk");
  EXPECT_EQ(Call("GET", "/v1/agent/check/fail/service:web-1").status, 200) << "older clients GET";
  EXPECT_EQ(Call("PUT", "/v1/agent/check/pass/web-1").status, 404);
  EXPECT_EQ(Call("PUT", "/v1/agent/check/pass/service:web-1", "", "10.1.1.2:1").status, 404)
      << "of another node";
}

TEST_F(ConsulTest, AReportFollowsAServiceThatWasRegisteredAnew) {
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/check/pass/service:web-1");
  Put("/v1/agent/service/register", R"({"name":"shop","id":"web-1","check":{"ttl":"10s"}})");
  Put("/v1/agent/check/pass/service:web-1");
  EXPECT_EQ(registry_.Find("shop", "10.1.1.1/web-1")->state(), cairn::v1::INSTANCE_STATE_PASSING);
  Put("/v1/agent/service/deregister/web-1");
  EXPECT_EQ(Call("PUT", "/v1/agent/check/pass/service:web-1").status, 404);
}

TEST_F(ConsulTest, AReportGoesToTheServiceThatRegisteredItsCheckLast) {
  const auto web = [](const std::string& id) {
    return R"({"Name":"web","ID":")" + id + R"(","Check":{"CheckID":"alive","TTL":"10s"}})";
  };
  // A process that takes another ID with each start.
  Put("/v1/agent/service/register", web("a"));
  Put("/v1/agent/check/pass/alive");
  Put("/v1/agent/service/register", web("b"));
  Put("/v1/agent/check/pass/alive");
  EXPECT_EQ(registry_.heartbeats.back().instance().id(), "10.1.1.1/b");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/b")->state(), cairn::v1::INSTANCE_STATE_PASSING);
  const cairn::v1::Instance* former = registry_.Find("web", "10.1.1.1/a");
  ASSERT_NE(former, nullptr);
  EXPECT_EQ(former->checks(0).ttl().ttl_s(), 10u) << "it is to run out";
  EXPECT_EQ(Get("/v1/agent/checks")["service:a:alive:replaced"]["ServiceID"], "a");
  EXPECT_EQ(Get("/v1/agent/checks")["service:a:alive:replaced"]["Status"], "passing") << "as it was";
  // The same with a check that comes later, and an ID that sorts before.
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"0"})");
  Put("/v1/agent/check/register", R"({"ServiceID":"0","CheckID":"alive","TTL":"10s"})");
  Put("/v1/agent/service/register", web("b"), "10.1.1.2:4000");
  Put("/v1/agent/check/pass/alive");
  EXPECT_EQ(registry_.heartbeats.back().instance().id(), "10.1.1.1/0") << "of the caller's node";
}

TEST_F(ConsulTest, ACheckThatWasReplacedEndsWhenItsServiceRegistersItAgain) {
  const std::string check = R"("CheckID":"alive","TTL":"10s","Status":"passing")";
  for (const char* id : {"a", "b"}) {
    Put("/v1/agent/service/register",
        R"({"Name":"web","ID":")" + std::string(id) + R"(","Check":{)" + check + "}}");
  }
  ASSERT_TRUE(Get("/v1/agent/checks").contains("service:a:alive:replaced"));
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"a","Check":{)" + check + "}}");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/a")->checks_size(), 1) << "nobody would report the other";
  EXPECT_TRUE(Get("/v1/agent/checks").contains("service:b:alive:replaced"));
  Put("/v1/agent/check/register", R"({"ServiceID":"b",)" + check + "}");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/b")->checks_size(), 1);
}

TEST_F(ConsulTest, ACheckWithoutANameIsNobodys) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  for (const char* what : {"pass", "warn", "fail", "deregister"}) {
    EXPECT_EQ(Call("PUT", std::string("/v1/agent/check/") + what + "/").status, 404) << what;
  }
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/web")->state(), cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_TRUE(registry_.heartbeats.empty());
}

TEST_F(ConsulTest, AReportToACheckThatWasTakenAwayIsRefused) {
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/check/pass/service:web-1");
  Put("/v1/agent/check/deregister/service:web-1");
  EXPECT_EQ(Call("PUT", "/v1/agent/check/fail/service:web-1").status, 404);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/web-1")->state(), cairn::v1::INSTANCE_STATE_PASSING);
}

TEST_F(ConsulTest, AnyOutputOfACheckIsTaken) {
  Put("/v1/agent/service/register", kWebWithTtl);
  const auto note = [this] { return registry_.heartbeats.back().note(); };
  Put("/v1/agent/check/pass/service:web-1?note=disk%20ok%0Amem%09ok%7F");
  EXPECT_EQ(note(), "disk ok mem ok ");
  Put("/v1/agent/check/pass/service:web-1?note=%C3%A4%FF%C3");
  EXPECT_EQ(note(), "ä??");
  Put("/v1/agent/check/update/service:web-1",
      Json({{"Status", "passing"}, {"Output", std::string(1023, 'x') + "ä and more"}}).dump());
  EXPECT_EQ(note(), std::string(1023, 'x')) << "cut before the character that has no place";
  EXPECT_TRUE(CheckNote(note()).ok());
  Put("/v1/agent/service/maintenance/web-1?enable=true&reason=new%0Adisk");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/web-1")->note(), "new disk");
}

TEST_F(ConsulTest, AServiceThatRegistersAgainDoesNotFlap) {
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/check/pass/service:web-1");
  Put("/v1/agent/service/register", kWebWithTtl);
  EXPECT_EQ(Get("/v1/health/state/passing").size(), 2u) << "with serfHealth";
  Put("/v1/agent/service/register",
      R"({"name":"web","id":"web-1","check":{"ttl":"10s","status":"warning"}})");
  EXPECT_EQ(Get("/v1/health/state/passing").size(), 2u) << "as in Consul, Status affects only a new check";
}

TEST_F(ConsulTest, AServiceThatRegistersAgainUnchangedWakesNobody) {
  const std::string web = R"({"Name":"web","ID":"x","Port":80,"Tags":["a"],"Meta":{"k":"v","l":"w"},
      "Check":{"HTTP":"http://localhost/health","Interval":"5s","Status":"passing","Name":"deep"}})";
  Put("/v1/agent/service/register", web);
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"port","TCP":"127.0.0.1:80","Interval":"5s"})");
  const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
  const auto held = Start("GET", "/v1/health/service/web?wait=1m&index=" + index);
  Put("/v1/agent/service/register", web);
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"port","TCP":"127.0.0.1:80","Interval":"5s"})");
  EXPECT_FALSE(held->answered());
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Port":81})");
  EXPECT_TRUE(held->answered());
}

TEST_F(ConsulTest, ARegistrationThatIsNoneOfAServiceInUseCounts) {
  const std::string web = R"({"Name":"web","ID":"x","Check":{"TCP":"127.0.0.1:80","Interval":"5s"}})";
  Put("/v1/agent/service/register", web);
  const auto generation = [this] { return registry_.Find("web", "10.1.1.1/x")->generation(); };
  int64_t before = generation();
  cairn::v1::DrainRequest drain;
  drain.mutable_instance()->set_service("web");
  drain.mutable_instance()->set_id("10.1.1.1/x");
  registry_.Drain(Caller::Anonymous(), drain, [](auto) {});
  Put("/v1/agent/service/register", web);
  EXPECT_GT(generation(), before);
  EXPECT_TRUE(registry_.Find("web", "10.1.1.1/x")->draining()) << "it is unchanged";
  drain.set_cancel(true);
  registry_.Drain(Caller::Anonymous(), drain, [](auto) {});
  before = generation();
  // Another has begun to take its check, and may never end.
  cairn::v1::RegisterRequest other;
  *other.add_instances() = *registry_.Find("web", "10.1.1.1/x");
  other.mutable_instances(0)->set_id("10.1.1.1/y");
  registry_.Register(Caller::Anonymous(), other, [](auto) {});
  Put("/v1/agent/service/register", web);
  EXPECT_GT(generation(), before);
}

TEST_F(ConsulTest, ACheckCanBeGivenAndTakenLater) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Tags":["a"]})");
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 1u);
  Put("/v1/agent/check/register",
      R"({"Name":"alive","ID":"c1","ServiceID":"x","TTL":"1500ms","Notes":"n","DeregisterCriticalServiceAfter":"1m"})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/x");
  EXPECT_EQ(instance->checks(0).ttl().ttl_s(), 2u);
  EXPECT_EQ(instance->checks(0).remove_after_s(), 60u);
  EXPECT_THAT(instance->tags(), ElementsAre("a"));
  const Json check = Get("/v1/health/node/10.1.1.1")[0];
  EXPECT_EQ(check["CheckID"], "c1");
  EXPECT_EQ(check["Name"], "alive");
  EXPECT_EQ(check["Notes"], "n");
  Put("/v1/agent/check/deregister/c1");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 0);
  EXPECT_EQ(Get("/v1/agent/checks"), Json::object());
  EXPECT_EQ(Call("PUT", "/v1/agent/check/register", R"({"Name":"b","ServiceID":"y","TTL":"1s"})").status,
            404);
  EXPECT_EQ(Call("PUT", "/v1/agent/check/register", R"({"TTL":"1s"})").status, 400);
}

TEST_F(ConsulTest, AServiceHasAsManyTtlChecksAsItWants) {
  Put("/v1/agent/service/register",
      R"({"Name":"web","ID":"x","Checks":[{"CheckID":"disk","TTL":"10s","Notes":"free space"},
          {"CheckID":"queue","TTL":"20s","Status":"passing"}]})");
  Put("/v1/agent/check/register", R"({"ServiceID":"x","Name":"db","TTL":"30s"})");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks(1).ttl().ttl_s(), 20u);
  Put("/v1/agent/check/pass/disk?note=half");
  Put("/v1/agent/check/warn/db?note=slow");
  Json checks = Get("/v1/agent/checks");
  ASSERT_EQ(checks.size(), 3u);
  EXPECT_EQ(checks["disk"]["Status"], "passing");
  EXPECT_EQ(checks["disk"]["Output"], "half");
  EXPECT_EQ(checks["disk"]["Notes"], "free space");
  EXPECT_EQ(checks["queue"]["Status"], "passing") << "as it was registered";
  EXPECT_EQ(checks["db"]["Status"], "warning");
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 0u) << "the worst decides";
  Put("/v1/agent/check/pass/db");
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 1u);
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  EXPECT_EQ(Get("/v1/health/checks/web").size(), 3u);
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 1u) << "and all are as they were";
}

TEST_F(ConsulTest, AReportAsAWholeIsForInstancesOfOtherDoors) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance* instance = request.add_instances();
  instance->set_service("web");
  instance->set_id("10.1.1.1/x");
  instance->set_address("10.1.1.1");
  instance->set_ttl_s(10);
  registry_.Register(Caller::Anonymous(), request, [](auto) {});
  Put("/v1/agent/check/warn/service:x");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->state(), cairn::v1::INSTANCE_STATE_WARNING);
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  instance = nullptr;
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->ttl_s(), 0u);
  EXPECT_EQ(Get("/v1/agent/checks")["service:x"]["Status"], "warning") << "it stays as a check";
}

TEST_F(ConsulTest, AnIdIsOfOneCheckOfTheNodeWhateverItsKind) {
  for (const char* service : {"a", "b"}) {
    Put("/v1/agent/service/register",
        std::string(
            R"({"Name":"web","Check":{"CheckID":"port","TCP":"127.0.0.1:81","Interval":"10s"},"ID":")") +
            service + "\"}");
    registry_.SetCheckState("web", std::string("10.1.1.1/") + service, cairn::v1::INSTANCE_STATE_PASSING);
  }
  const cairn::v1::Instance* former = registry_.Find("web", "10.1.1.1/a");
  ASSERT_EQ(former->checks_size(), 1) << "the members go on running it";
  EXPECT_EQ(former->checks(0).id(), "service:a:port:replaced");
  EXPECT_EQ(former->checks(0).begin_state(), cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(Get("/v1/agent/checks")["port"]["ServiceID"], "b");
  Put("/v1/agent/check/deregister/port");
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/b")->checks_size(), 0);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/a")->checks_size(), 1);
}

// --- Checks of nodes ---

TEST_F(ConsulTest, ACheckWithoutAServiceIsTheNodesAndCountsForAllItsServices) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"y"})", "10.1.1.2:4000");
  Put("/v1/agent/check/register", R"({"name":"disk","ttl":"10s","notes":"of the machine"})");
  const Json check = Get("/v1/agent/checks")["disk"];
  EXPECT_EQ(check["Status"], "critical");
  EXPECT_EQ(check["Node"], "10.1.1.1");
  EXPECT_EQ(check["ServiceID"], "");
  EXPECT_EQ(check["ServiceName"], "");
  EXPECT_EQ(check["Notes"], "of the machine");
  const Json serf = Get("/v1/health/state/passing")[0];
  EXPECT_EQ(Get("/v1/health/node/10.1.1.1"), Json({check, serf}));
  EXPECT_EQ(Get("/v1/health/state/critical"), Json::array({check}));
  EXPECT_EQ(Get("/v1/health/service/web")[0]["Checks"], Json({check, serf}));
  EXPECT_EQ(Get("/v1/health/service/web")[1]["Checks"].size(), 1u) << "another node has only serfHealth";
  EXPECT_EQ(Get("/v1/health/checks/web"), Json::array()) << "it is none of the service's own";
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 1u);
  Put("/v1/agent/check/pass/disk");
  EXPECT_EQ(Get("/v1/health/service/web?passing").size(), 2u);
  EXPECT_EQ(Get("/v1/agent/services").size(), 1u) << "the node is no service";
  EXPECT_EQ(Get("/v1/catalog/services").size(), 1u);
  Put("/v1/agent/check/deregister/disk");
  EXPECT_EQ(Get("/v1/health/state/any?filter=CheckID!=serfHealth"), Json::array());
  EXPECT_EQ(registry_.instances().size(), 2u) << "and nothing is left of it";
}

TEST_F(ConsulTest, ANodeIsKnownByItsChecksAlone) {
  Put("/v1/agent/check/register", R"({"Name":"a","TTL":"10s","DeregisterCriticalServiceAfter":"1m"})",
      "[::1]:1");
  Put("/v1/agent/check/register", R"({"Name":"b","TCP":"127.0.0.1:81","Interval":"10s"})", "[::1]:1");
  const Json node = Get("/v1/catalog/node/0::1");
  EXPECT_EQ(node["Node"]["Address"], "::1");
  EXPECT_EQ(node["Services"], Json::object());
  EXPECT_EQ(Get("/v1/catalog/nodes", "[::1]:1").size(), 1u);
  const cairn::v1::Instance& own = registry_.instances().begin()->second;
  EXPECT_TRUE(CheckRegistration(own).ok());
  EXPECT_EQ(own.checks_size(), 2);
  EXPECT_EQ(own.checks(0).remove_after_s(), 0u) << "there is no service to take along";
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"0::1"})").body, "true");
  EXPECT_TRUE(registry_.instances().empty());
}

TEST_F(ConsulTest, AServiceMayTakeACheckOfItsNode) {
  Put("/v1/agent/check/register", R"({"Name":"alive","TTL":"10s","Status":"passing"})");
  Put("/v1/agent/service/register", R"({"Name":"web","Check":{"CheckID":"alive","TTL":"10s"}})");
  const Json checks = Get("/v1/agent/checks");
  EXPECT_EQ(checks["alive"]["ServiceID"], "web");
  EXPECT_EQ(checks["node:alive:replaced"]["ServiceID"], "");
  EXPECT_EQ(checks["node:alive:replaced"]["Status"], "passing");
}

TEST_F(ConsulTest, ABlockingQueryHearsOfTheChecksOfItsNodes) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const auto index = [this] { return Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index"); };
  const std::string before = index();
  const auto held = Start("GET", "/v1/health/service/web?index=" + before);
  const auto node = Start("GET", "/v1/health/node/10.1.1.1?index=" + before);
  Put("/v1/agent/check/register", R"({"Name":"disk","TTL":"10s"})", "10.1.1.2:4000");
  EXPECT_FALSE(held->answered()) << "no instance of the service is there";
  EXPECT_EQ(index(), before);
  Put("/v1/agent/check/register", R"({"Name":"disk","TTL":"10s"})");
  ASSERT_TRUE(held->answered());
  EXPECT_EQ(Json::parse(held->answer->body)[0]["Checks"].size(), 2u);
  EXPECT_GT(std::stoll(index()), std::stoll(before));
  EXPECT_TRUE(node->answered());
  EXPECT_EQ(registry_.waits(), 0u);
}

TEST_F(ConsulTest, BlockingQueriesOfAServiceLookAtItsNodesOnceForAll) {
  const std::string elsewhere = "10.1.1.2:4000";
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  Put("/v1/agent/check/register", R"({"Name":"disk","TTL":"10s"})", elsewhere);
  Put("/v1/agent/check/pass/disk", "", elsewhere);
  const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
  const auto first = Start("GET", "/v1/health/service/web?index=" + index);
  const auto second = Start("GET", "/v1/health/service/web?index=" + index);
  const size_t before = registry_.visits;
  Put("/v1/agent/check/fail/disk", "", elsewhere);
  EXPECT_EQ(registry_.visits - before, 1u);
  EXPECT_FALSE(first->answered() || second->answered());
}

TEST_F(ConsulTest, MaintenanceStandsAboveTheCheck) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  Put("/v1/agent/service/register", R"({"Name":"db","ID":"y"})");
  Put("/v1/agent/service/maintenance/x?enable=true&reason=update");
  Json check = Get("/v1/health/checks/web")[0];
  EXPECT_EQ(check["CheckID"], "_service_maintenance:x");
  EXPECT_EQ(check["Status"], "critical");
  EXPECT_EQ(check["Output"], "update");
  Put("/v1/agent/service/maintenance/x?enable=false");
  EXPECT_EQ(Get("/v1/health/checks/web").size(), 0u);
  Put("/v1/agent/maintenance?enable=true");
  EXPECT_EQ(Get("/v1/health/state/critical").size(), 1u) << "only the node has a check, as in Consul";
  EXPECT_EQ(Call("PUT", "/v1/agent/service/maintenance/x").status, 400);
  EXPECT_EQ(Call("PUT", "/v1/agent/service/maintenance/z?enable=true").status, 404);
}

TEST_F(ConsulTest, TheEndOfANodesMaintenancePutsBackOnlyWhatThatTookOut) {
  const auto is_out = [this](const std::string& service) {
    return Get("/v1/health/service/" + service + "?passing").empty();
  };
  for (const char* service : {"broken", "web"})
    Put("/v1/agent/service/register", R"({"Name":")" + std::string(service) + "\"}");
  Put("/v1/agent/service/maintenance/broken?enable=true&reason=disk");
  Put("/v1/agent/maintenance?enable=true&reason=reboot");
  Put("/v1/agent/service/register", R"({"Name":"late"})");
  Put("/v1/agent/service/register", R"({"Name":"other"})", "10.1.1.2:4000");
  EXPECT_TRUE(is_out("broken") && is_out("web") && is_out("late"));
  EXPECT_EQ(registry_.Find("other", "10.1.1.2/other")->state(), cairn::v1::INSTANCE_STATE_PASSING);
  Put("/v1/agent/service/maintenance/web?enable=false");
  EXPECT_TRUE(is_out("web")) << "with its node";
  Put("/v1/agent/maintenance?enable=false");
  EXPECT_FALSE(is_out("web") || is_out("late"));
  EXPECT_TRUE(is_out("broken"));
  EXPECT_EQ(registry_.Find("broken", "10.1.1.1/broken")->note(), "disk");
}

TEST_F(ConsulTest, ANodesMaintenanceOutlivesItsServices) {
  const auto passing = [this] { return Get("/v1/health/service/web?passing").size(); };
  Put("/v1/agent/maintenance?enable=true&reason=reboot");
  for (int i = 0; i < 2; ++i) {
    Put("/v1/agent/service/register", R"({"Name":"web"})");
    EXPECT_EQ(passing(), 0u);
    Put("/v1/agent/service/deregister/web");
  }
  const Json check = Get("/v1/health/node/10.1.1.1")[0];
  EXPECT_EQ(check["CheckID"], "_node_maintenance");
  EXPECT_EQ(check["Status"], "critical");
  EXPECT_EQ(check["Output"], "Maintenance mode is enabled for this node: reboot");
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  Put("/v1/agent/maintenance?enable=false");
  EXPECT_EQ(passing(), 1u);
  EXPECT_EQ(registry_.instances().size(), 1u) << "of the node nothing is kept";
}

TEST_F(ConsulTest, AChecksStateOutlivesTheMaintenanceOfItsNode) {
  Put("/v1/agent/check/register", R"({"Name":"disk","TTL":"10s"})");
  Put("/v1/agent/check/pass/disk");
  Put("/v1/agent/maintenance?enable=true");
  EXPECT_EQ(Get("/v1/agent/checks").size(), 2u);
  Put("/v1/agent/check/pass/disk");
  Put("/v1/agent/maintenance?enable=false");
  const Json checks = Get("/v1/agent/checks");
  ASSERT_EQ(checks.size(), 1u);
  EXPECT_EQ(checks["disk"]["Status"], "passing");
}

TEST_F(ConsulTest, AChangeOfItsChecksPutsNoServiceBackIntoUse) {
  const std::string alive = R"("Check":{"CheckID":"alive","TTL":"10s"}})";
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x",)" + alive);
  cairn::v1::DrainRequest drain;
  drain.mutable_instance()->set_service("web");
  drain.mutable_instance()->set_id("10.1.1.1/x");
  registry_.Drain(Caller::Anonymous(), drain, [](auto) {});
  Put("/v1/agent/check/register", R"({"ServiceID":"x","ID":"disk","TTL":"10s"})");
  Put("/v1/agent/check/deregister/disk");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"y",)" + alive);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->state(), cairn::v1::INSTANCE_STATE_DRAINING);
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Port":81})");
  EXPECT_FALSE(registry_.Find("web", "10.1.1.1/x")->draining()) << "it has begun anew";
}

TEST_F(ConsulTest, AChangeOfAServicesChecksTouchesNoOtherService) {
  for (const char* service : {"db", "web"}) {
    cairn::v1::RegisterRequest request;
    cairn::v1::Instance* instance = request.add_instances();
    instance->set_service(service);
    instance->set_id("1");  // which only has to be unique within the service
    instance->set_address(service == std::string("db") ? "10.1.1.1" : "10.1.1.2");
    instance->set_ttl_s(10);
    registry_.Register(Caller::Anonymous(), request, [](auto) {});
  }
  Put("/v1/agent/check/deregister/service:1");
  ASSERT_NE(registry_.Find("db", "1"), nullptr);
  EXPECT_EQ(registry_.Find("db", "1")->ttl_s(), 0u);
  ASSERT_NE(registry_.Find("web", "1"), nullptr);
  EXPECT_EQ(registry_.Find("web", "1")->ttl_s(), 10u);
}

}  // namespace
}  // namespace cairn::server
