// Consul's HTTP API, as clients of several languages use it.
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "tests/unit/server/api/consul/consul_fixture.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

// --- Registration ---

TEST_F(ConsulTest, AServiceIsAnInstanceOfTheCallersNode) {
  Put("/v1/agent/service/register", R"({"Name":"compute","Port":5000})");
  const cairn::v1::Instance* instance = registry_.Find("compute", "10.1.1.1/compute");
  ASSERT_NE(instance, nullptr);
  EXPECT_EQ(instance->address(), "10.1.1.1") << "an empty Address is the caller's";
  EXPECT_EQ(instance->ports(0).number(), 5000u);
  EXPECT_EQ(instance->ttl_s(), 0u) << "it is permanent";
  const Json found = Get("/v1/catalog/service/compute");
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0]["Node"], "10.1.1.1");
  EXPECT_EQ(found[0]["Address"], "10.1.1.1");
  EXPECT_EQ(found[0]["ServiceAddress"], "10.1.1.1");
  EXPECT_EQ(found[0]["ServicePort"], 5000);
  EXPECT_EQ(found[0]["ServiceID"], "compute");
  EXPECT_EQ(found[0]["Datacenter"], "dc1");
}

TEST_F(ConsulTest, NamesOfFieldsAreTakenInAnyCase) {
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/service/register",
      R"({"NAME":"db","iD":"db-1","ADDRESS":"10.9.9.9","meta":{"k":"v"},"weights":{"passing":7,"warning":2},
          "EnableTagOverride":true})");
  const Json db = Get("/v1/agent/services")["db-1"];
  EXPECT_EQ(db["Address"], "10.9.9.9");
  EXPECT_EQ(db["Meta"], Json({{"k", "v"}}));
  EXPECT_EQ(db["Weights"], Json({{"Passing", 7}, {"Warning", 2}}));
  EXPECT_EQ(db["EnableTagOverride"], true);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/web-1")->checks(0).ttl().ttl_s(), 10u);
}

TEST_F(ConsulTest, IdsAreUniquePerNodeAndNotBeyond) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})", "10.1.1.2:4000");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})", "[::1]:4000");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})", "[::ffff:10.1.1.1]:4000");
  EXPECT_EQ(registry_.instances().size(), 3u);
  EXPECT_NE(registry_.Find("web", "0::1/x"), nullptr) << "ids begin with a letter or digit";
  EXPECT_EQ(registry_.Find("web", "0::1/x")->address(), "::1");
  // Of another service under the same ID the node has one at a time.
  Put("/v1/agent/service/register", R"({"Name":"db","ID":"x"})");
  EXPECT_EQ(registry_.instances().size(), 3u);
  EXPECT_NE(registry_.Find("db", "10.1.1.1/x"), nullptr);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x"), nullptr);
}

TEST_F(ConsulTest, ACallerFromLoopbackIsOnTheMembersMachine) {
  const std::string local = "127.0.0.1:4000";
  const std::string ttl = R"("Check":{"TTL":"10s"}})";
  for (const char* member : {"10.0.0.1", "10.0.0.2"}) {
    Open(member);
    Put("/v1/agent/service/register", R"({"Name":"web","ID":"x",)" + ttl, local);
  }
  ASSERT_EQ(registry_.instances().size(), 2u) << "none replaces that of another machine";
  EXPECT_EQ(registry_.Find("web", "10.0.0.1/x")->address(), "10.0.0.1");
  const std::string same = "10.0.0.2:4000";
  EXPECT_EQ(Get("/v1/agent/services", local), Get("/v1/agent/services", same));
  EXPECT_EQ(Get("/v1/agent/services", "[::1]:4000").size(), 1u);
  Put("/v1/agent/check/pass/service:x", "", "[::ffff:127.0.0.1]:4000");
  EXPECT_EQ(registry_.Find("web", "10.0.0.2/x")->state(), cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(registry_.Find("web", "10.0.0.1/x")->state(), cairn::v1::INSTANCE_STATE_CRITICAL);
  Put("/v1/agent/service/maintenance/x?enable=true", "", local);
  Put("/v1/agent/service/deregister/x", "", local);
  EXPECT_EQ(registry_.Find("web", "10.0.0.2/x"), nullptr);
  Open("");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})", local);
  EXPECT_NE(registry_.Find("web", "127.0.0.1/x"), nullptr) << "the whole cluster is on one machine";
}

TEST_F(ConsulTest, AMembersAddressIsTheFirstThatOthersReach) {
  const Url loopback{.host = "127.0.0.1", .port = 2379};
  const Url name{.host = "localhost", .port = 2379};
  const Url client{.host = "10.0.0.1", .port = 2379};
  const Url peer{.host = "10.1.0.1", .port = 2380};
  EXPECT_EQ(MemberAddress({loopback, client}, {peer}), "10.0.0.1");
  EXPECT_EQ(MemberAddress({loopback, name}, {peer}), "10.1.0.1");
  EXPECT_EQ(MemberAddress({loopback}, {name}), "");
}

TEST_F(ConsulTest, DeregistrationTakesTheCallersServiceAlone) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x"})", "10.1.1.2:4000");
  Put("/v1/agent/service/deregister/x");
  EXPECT_EQ(registry_.instances().size(), 1u);
  EXPECT_EQ(Call("PUT", "/v1/agent/service/deregister/x").status, 404);
  EXPECT_EQ(Call("GET", "/v1/agent/service/deregister/x", "", "10.1.1.2:4000").status, 200);
  EXPECT_TRUE(registry_.instances().empty());
}

TEST_F(ConsulTest, WhatCannotBeRunIsRefusedAndSaysSo) {
  for (const auto& [check, text] :
       {std::pair(R"({"HTTP":"http://x y/","Interval":"10s"})", "has no valid host"),
        std::pair(R"({"HTTP":"ftp://127.0.0.1/","Interval":"10s"})", "does not begin with http://"),
        std::pair(R"({"HTTP":"http://127.0.0.1/"})", "the check has no Interval"),
        std::pair(R"({"HTTP":"http://127.0.0.1/","Interval":"10s","Header":{"a":[1]}})",
                  "Header is not an object of lists"),
        std::pair(R"({"HTTP":"http://127.0.0.1/","TTL":"10s"})", "one of TTL, HTTP, TCP and GRPC"),
        std::pair(R"({"tcp":"127.0.0.1","interval":"10s"})", "has no port"),
        std::pair(R"({"tcp":"127.0.0.1:1","interval":"10s","DeregisterCriticalServiceAfter":"soon"})",
                  "DeregisterCriticalServiceAfter \"soon\" is no duration"),
        std::pair(R"({"tcp":"127.0.0.1:1","interval":"10s","Status":"fine"})",
                  "passing, warning or critical"),
        std::pair(R"({"UDP":"x:1"})", "UDP checks are not run"),
        std::pair(R"({"script":"/bin/true"})", "Script checks are never run"),
        std::pair(R"({"interval":"10s"})", "none of TTL, HTTP, TCP and GRPC"),
        std::pair(R"({"TTL":"soon"})", "is no duration"), std::pair(R"({"TTL":"721h"})", "at most 720h"),
        std::pair(R"({"TTL":"10s","Status":"fine"})", "passing, warning or critical")}) {
    const HttpResponse refused =
        Call("PUT", "/v1/agent/service/register", std::string(R"({"Name":"web","Check":)") + check + "}");
    EXPECT_EQ(refused.status, 400) << check;
    EXPECT_THAT(refused.body, HasSubstr(text));
  }
  for (const std::string body :
       {"", "[]", "x", "{}", R"({"Name":5})", R"({"Name":"a","Port":70000})", R"({"Name":"a","Port":-1})",
        R"({"Name":"a","Port":1e300})", R"({"Name":"a","Tags":"x"})", R"({"Name":"a","Tags":[1]})",
        R"({"Name":"a","Meta":{"consul-check-id":"x"}})", R"({"Name":"a","Meta":{"k":1}})",
        R"({"Name":"a","Weights":5})", R"({"Name":"a","Checks":[5]})"}) {
    EXPECT_EQ(Call("PUT", "/v1/agent/service/register", body).status, 400) << body;
  }
  EXPECT_TRUE(registry_.instances().empty());
}

// --- Catalog ---

TEST_F(ConsulTest, TheCatalogTakesNodesByName) {
  EXPECT_EQ(Call("PUT", "/v1/catalog/register",
                 R"({"Node":"n1","Address":"10.5.5.5","Service":{"Service":"cache","Port":11211}})")
                .status,
            200);
  const Json entry = Get("/v1/health/service/cache")[0];
  EXPECT_EQ(entry["Node"]["Node"], "n1");
  EXPECT_EQ(entry["Node"]["Address"], "10.5.5.5");
  EXPECT_EQ(entry["Service"]["Address"], "10.5.5.5");
  EXPECT_EQ(entry["Checks"][0]["CheckID"], "serfHealth");
  EXPECT_EQ(Get("/v1/catalog/node/n1")["Services"]["cache"]["Port"], 11211);
  EXPECT_EQ(Get("/v1/catalog/nodes")[1]["Node"], "n1") << "after the caller's node";
  EXPECT_EQ(Get("/v1/catalog/node/n2"), Json(nullptr));
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"n1","ServiceID":"cache"})").body, "true");
  EXPECT_EQ(Get("/v1/catalog/node/n1")["Services"], Json::object());
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"n1"})").body, "true");
  EXPECT_TRUE(registry_.instances().empty());
  EXPECT_EQ(Call("PUT", "/v1/catalog/register", R"({"Node":"n1"})").status, 400);
  EXPECT_EQ(
      Call("PUT", "/v1/catalog/register", R"({"Node":"n/1","Address":"a","Service":{"Service":"c"}})").status,
      400);
}

TEST_F(ConsulTest, TheCatalogRemovesOneCheckAlone) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"x","Check":{"TTL":"10s"}})");
  Put("/v1/agent/service/register",
      R"({"Name":"db","ID":"y","Check":{"TCP":"127.0.0.1:81","Interval":"10s"}})");
  const auto deregister = [this](const std::string& body) {
    EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", body).body, "true");
  };
  deregister(R"({"Node":"10.1.1.1","CheckID":"service:x"})");
  deregister(R"({"Node":"10.1.1.1","CheckID":"service:y"})");
  deregister(R"({"Node":"10.1.1.1","CheckID":"none"})");
  ASSERT_EQ(registry_.instances().size(), 2u);
  EXPECT_EQ(registry_.Find("web", "10.1.1.1/x")->checks_size(), 0);
  EXPECT_EQ(registry_.Find("db", "10.1.1.1/y")->checks_size(), 0);
}

TEST_F(ConsulTest, AnIdThatCannotBeReadDoesNotStandForTheWholeNode) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"7"})");
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"10.1.1.1","ServiceID":7})").status, 400);
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"10.1.1.1","CheckID":["x"]})").status, 400);
  EXPECT_EQ(registry_.instances().size(), 1u);
}

TEST_F(ConsulTest, ANodeOfManyServicesIsRemoved) {
  for (int i = 0; i < 2'500; ++i) {
    cairn::v1::RegisterRequest request;
    cairn::v1::Instance* instance = request.add_instances();
    instance->set_service("web");
    instance->set_id("n1/" + std::to_string(i));
    instance->set_address("10.5.5.5");
    registry_.Register(Caller::Anonymous(), request, [](auto) {});
  }
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  EXPECT_EQ(Call("PUT", "/v1/catalog/deregister", R"({"Node":"n1"})").body, "true");
  EXPECT_EQ(registry_.instances().size(), 1u) << "that of another node";
}

TEST_F(ConsulTest, WhatActsOnOneNodeLooksAtNoOther) {
  Put("/v1/agent/service/register", kWebWithTtl, "10.2.2.2:4000");
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/service/register", kWebWithTtl);
  Put("/v1/agent/check/register", R"({"Name":"disk","TTL":"10s"})");
  Put("/v1/agent/check/pass/service:web-1");
  Put("/v1/agent/maintenance?enable=true");
  Put("/v1/agent/maintenance?enable=false");
  EXPECT_EQ(Get("/v1/agent/services").size(), 1u);
  EXPECT_EQ(Get("/v1/agent/checks").size(), 2u);
  EXPECT_EQ(Get("/v1/health/node/10.1.1.1").size(), 3u);
  EXPECT_EQ(Get("/v1/catalog/node/10.1.1.1")["Services"].size(), 1u);
  Put("/v1/agent/check/deregister/disk");
  Put("/v1/agent/service/deregister/web-1");
  EXPECT_EQ(registry_.sweeps, 0u);
  EXPECT_EQ(registry_.instances().size(), 1u);
}

TEST_F(ConsulTest, ServicesAreListedWithTheirTags) {
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"1","Tags":["b","a"]})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"2","Tags":["c","a"]})");
  Put("/v1/agent/service/register", R"({"Name":"db"})");
  EXPECT_EQ(Get("/v1/catalog/services"), Json({{"db", Json::array()}, {"web", {"a", "b", "c"}}}));
  EXPECT_EQ(Get("/v1/catalog/service/web?tag=b&tag=a").size(), 1u);
  EXPECT_EQ(Get("/v1/health/service/web?tag=a").size(), 2u);
  EXPECT_EQ(Get("/v1/health/service/web?tag=z").size(), 0u);
}

TEST_F(ConsulTest, WhatOtherDoorsRegisterIsSeen) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance* instance = request.add_instances();
  instance->set_service("web");
  instance->set_id("10.2.2.2:80");
  instance->set_address("10.2.2.2");
  instance->set_ttl_s(10);
  (*instance->mutable_metadata())["consul-warning-weight"] = "not a number";
  registry_.Register(Caller::Anonymous(), request, [](auto) {});
  const Json entry = Get("/v1/health/service/web")[0];
  EXPECT_EQ(entry["Node"]["Node"], "10.2.2.2");
  EXPECT_EQ(entry["Service"]["ID"], "10.2.2.2:80");
  EXPECT_EQ(entry["Checks"][0]["CheckID"], "service:10.2.2.2:80");
  EXPECT_EQ(entry["Checks"][0]["Status"], "passing");
}

TEST_F(ConsulTest, AFilterChoosesWhatIsShown) {
  Put("/v1/agent/service/register",
      R"({"Name":"web","ID":"1","Tags":["blue"],"Meta":{"env":"prod"},"Check":{"TTL":"10s","Status":"passing"}})");
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"2","Tags":["green"],"Meta":{"env":"test"}})");
  Put("/v1/agent/service/register", R"({"Name":"db","ID":"3","Port":5432})");
  for (const auto& [query, count] :
       {std::pair("catalog/services?filter=ServiceMeta.env%20is%20not%20empty", 1u),
        std::pair("catalog/service/web?filter=ServiceMeta.env==prod", 1u),
        std::pair("catalog/nodes?filter=Node!=%2210.1.1.1%22", 0u),
        std::pair("health/service/web?filter=blue%20in%20Service.Tags", 1u),
        std::pair("health/service/web?filter=Checks.Type==ttl", 1u),
        std::pair("health/checks/web?filter=ServiceID==2", 0u),
        std::pair("health/node/10.1.1.1?filter=Type==ttl", 1u),
        std::pair("health/state/any?filter=Type!=ttl", 1u), std::pair("agent/services?filter=Port==5432", 1u),
        std::pair("agent/checks?filter=Status==critical", 0u)}) {
    EXPECT_EQ(Get(std::string("/v1/") + query).size(), count) << query;
  }
  EXPECT_EQ(Get("/v1/catalog/node/10.1.1.1?filter=Service==db")["Services"].size(), 1u);
}

// --- Blocking queries ---

TEST_F(ConsulTest, EveryReadHasAnIndexOfAtLeastOne) {
  const HttpResponse none = Call("GET", "/v1/health/service/none");
  EXPECT_EQ(none.status, 200);
  EXPECT_EQ(none.body, "[]");
  EXPECT_EQ(Header(none, "X-Consul-Index"), "1");
  EXPECT_EQ(Header(none, "X-Consul-KnownLeader"), "true");
  EXPECT_EQ(Header(none, "X-Consul-LastContact"), "0");
}

TEST_F(ConsulTest, ABlockingQueryWaitsForAChangeOfWhatItAsksFor) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
  const auto held = Start("GET", "/v1/health/service/web?wait=1m&index=" + index);
  EXPECT_FALSE(held->answered());
  Put("/v1/agent/service/register", R"({"Name":"db"})");
  registry_.AddUnrelatedRevisions(10'000);
  EXPECT_FALSE(held->answered()) << "changes elsewhere wake nobody";
  EXPECT_EQ(Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index"), index)
      << "and do not move the index";
  Put("/v1/agent/service/register", R"({"Name":"web","ID":"web-2"})");
  ASSERT_TRUE(held->answered());
  EXPECT_EQ(Json::parse(held->answer->body).size(), 2u);
  EXPECT_GT(std::stoll(Header(*held->answer, "X-Consul-Index")), std::stoll(index));
  EXPECT_TRUE(Start("GET", "/v1/health/service/web?index=1")->answered()) << "it has changed already";
}

TEST_F(ConsulTest, ABlockingQueryThatTimesOutAnswersWithItsIndex) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const std::string index = Header(Call("GET", "/v1/catalog/services"), "X-Consul-Index");
  const auto held = Start("GET", "/v1/catalog/services?index=" + index);
  EXPECT_FALSE(held->answered());
  registry_.TimeOut();
  loop_.RunUntilIdle();
  ASSERT_TRUE(held->answered());
  EXPECT_EQ(Header(*held->answer, "X-Consul-Index"), index);
}

TEST_F(ConsulTest, AMemberThatIsOnlyBehindHoldsAQueryWithANewerIndex) {
  registry_.holds_barriers = true;
  const auto held = Start("GET", "/v1/health/service/web?stale&index=50");
  registry_.holds_barriers = false;
  registry_.AddUnrelatedRevisions(100);
  EXPECT_EQ(registry_.PassBarriers(), 1U);
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  const auto cut_off = Start("GET", "/v1/health/service/web?stale&index=500");
  EXPECT_FALSE(held->answered() || cut_off->answered());
}

TEST_F(ConsulTest, AnIndexOfAnotherMemberDoesNotGoBack) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
  registry_.AddUnrelatedRevisions(100);
  const std::string greater = std::to_string(std::stoll(index) + 50);
  const auto held = Start("GET", "/v1/health/service/web?index=" + greater);
  const auto of_no_member = Start("GET", "/v1/health/service/web?index=1000000");
  EXPECT_TRUE(of_no_member->answered());
  EXPECT_FALSE(held->answered());
  registry_.TimeOut();
  loop_.RunUntilIdle();
  ASSERT_TRUE(held->answered() && of_no_member->answered());
  EXPECT_EQ(Header(*held->answer, "X-Consul-Index"), greater);
  EXPECT_EQ(Header(*of_no_member->answer, "X-Consul-Index"), index) << "the state is another one";
}

TEST_F(ConsulTest, AnAnswerIsRenderedOnceForAllWhoWait) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const auto visits_of_change = [this](cairn::v1::InstanceState state) {
    const size_t before = registry_.visits;
    registry_.SetState("web", "10.1.1.1/web", state);
    loop_.RunUntilIdle();
    return registry_.visits - before;
  };
  const auto wait = [this](const std::string& how) {
    const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
    return Start("GET", "/v1/health/service/web?index=" + index + how);
  };
  const auto alone = wait("");
  const size_t of_one = visits_of_change(cairn::v1::INSTANCE_STATE_WARNING);
  EXPECT_TRUE(alone->answered());
  alone->LetGo();
  const auto first = wait("&wait=1m");
  const auto second = wait("&wait=2m&stale");
  EXPECT_EQ(visits_of_change(cairn::v1::INSTANCE_STATE_PASSING), of_one);
  ASSERT_TRUE(first->answered() && second->answered());
  EXPECT_EQ(first->answer->body, second->answer->body);
  EXPECT_NE(first->answer->body, alone->answer->body);
}

TEST_F(ConsulTest, WhatIsKeptOfAnAnswerIsForTheSameQuestion) {
  Put("/v1/agent/service/register", R"({"Name":"web","Tags":["a"]})");
  EXPECT_EQ(Get("/v1/agent/services").size(), 1u);
  EXPECT_EQ(Get("/v1/agent/services", "10.1.1.2:4000").size(), 0u);
  EXPECT_EQ(Get("/v1/catalog/service/web?tag=a").size(), 1u);
  EXPECT_EQ(Get("/v1/catalog/service/web?tag=b").size(), 0u);
}

TEST_F(ConsulTest, WhatIsKeptOfAnAnswerEndsWithTheState) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  Get("/v1/catalog/service/web");
  const size_t visits = registry_.visits;
  Get("/v1/catalog/service/web");
  EXPECT_EQ(registry_.visits, visits);
  ++registry_.rebuilt;
  Get("/v1/catalog/service/web");
  EXPECT_GT(registry_.visits, visits) << "another state may have another answer at the same revision";
}

TEST_F(ConsulTest, ManyWhoWaitAreAnsweredInSeveralTurns) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  const std::string index = Header(Call("GET", "/v1/health/service/web"), "X-Consul-Index");
  const auto first = Start("GET", "/v1/health/service/web?index=" + index);
  const auto second = Start("GET", "/v1/health/service/web?index=" + index);
  loop_.step = absl::Seconds(1);
  registry_.SetState("web", "10.1.1.1/web", cairn::v1::INSTANCE_STATE_WARNING);
  loop_.RunTurn();
  EXPECT_TRUE(first->answered() != second->answered()) << "one costs all of a turn";
  loop_.RunTurn();
  EXPECT_TRUE(first->answered() && second->answered());
}

TEST_F(ConsulTest, ABlockingQueryEndsWithItsClient) {
  const auto held = Start("GET", "/v1/health/service/web?index=1");
  EXPECT_GT(registry_.waits(), 0u);
  std::exchange(held->gone, nullptr)();
  EXPECT_EQ(registry_.waits(), 0u);
}

TEST_F(ConsulTest, BlockingQueriesHaveALimit) {
  auto first = Start("GET", "/v1/health/service/web?index=1");
  const auto second = Start("GET", "/v1/health/service/web?index=1");
  EXPECT_EQ(Call("GET", "/v1/health/service/web?index=1").status, 429);
  std::exchange(first->gone, nullptr)();
  EXPECT_FALSE(Start("GET", "/v1/health/service/web?index=1")->answered());
}

TEST_F(ConsulTest, AReadOfNoServiceIsNotOneOfAll) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  for (const std::string path : {"/v1/health/service/", "/v1/health/checks/", "/v1/catalog/service/"}) {
    EXPECT_EQ(Call("GET", path).status, 400) << path;
    EXPECT_EQ(Call("GET", path + "?index=5").status, 400) << path;
  }
}

TEST_F(ConsulTest, WhatIsNoIndexWaitOrModeIsRefused) {
  for (const std::string query : {"index=x", "index=-1", "index=1&wait=soon", "stale&consistent",
                                  "filter=a==b", "filter=Service.Tags", "ns=other", "partition=a"}) {
    EXPECT_EQ(Call("GET", "/v1/health/service/web?" + query).status, 400) << query;
  }
  EXPECT_EQ(Get("/v1/health/service/web?dc=dc1&near=_agent&cached&index=0&ns=default"), Json::array());
  const HttpResponse elsewhere = Call("GET", "/v1/health/service/web?dc=dc2");
  EXPECT_EQ(elsewhere.status, 500);
  EXPECT_EQ(elsewhere.body, "No path to datacenter\n");
}

TEST_F(ConsulTest, WithoutAQuorumItAnswersWithWhatItHas) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  leader_ = raft::NodeId(0);
  const HttpResponse answer = Call("GET", "/v1/health/service/web");
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(Json::parse(answer.body).size(), 1u);
  EXPECT_EQ(Header(answer, "X-Consul-KnownLeader"), "false");
  const HttpResponse consistent = Call("GET", "/v1/health/service/web?consistent");
  EXPECT_EQ(consistent.status, 500);
  EXPECT_EQ(Header(consistent, "X-Consul-Index"), std::to_string(registry_.revision()));
  EXPECT_EQ(Call("PUT", "/v1/agent/service/register", R"({"Name":"db"})").status, 500);
}

TEST_F(ConsulTest, WithoutAQuorumForLongItAsksForNone) {
  Put("/v1/agent/service/register", R"({"Name":"web"})");
  registry_.linearizable_reads = absl::InternalError("it was asked");
  leader_ = raft::NodeId(0);
  leader_is_lost_ = true;
  EXPECT_EQ(Get("/v1/health/service/web").size(), 1u);
  EXPECT_EQ(Call("GET", "/v1/health/service/web?consistent").status, 500);
}

TEST_F(ConsulTest, WhatAMemberHasThatIsBehindItsLeaderIsNoAnswer) {
  registry_.linearizable_reads = absl::UnavailableError("timed out");
  EXPECT_EQ(Call("GET", "/v1/health/service/web").status, 500);
}

// --- Status ---

TEST_F(ConsulTest, StatusMembersAndSelf) {
  EXPECT_EQ(Get("/v1/status/leader"), "127.0.0.1:2380");
  EXPECT_EQ(Get("/v1/status/peers"), Json({"127.0.0.1:2380", "[::1]:2390"}));
  leader_ = raft::NodeId(0);
  EXPECT_EQ(Get("/v1/status/leader"), "");
  EXPECT_EQ(Get("/v1/agent/members").size(), 2u);
  const Json self = Get("/v1/agent/self");
  EXPECT_EQ(self["Config"]["Datacenter"], "dc1");
  EXPECT_EQ(self["Config"]["NodeName"], "10.1.1.1");
  EXPECT_EQ(self["Member"]["Name"], "m1");
  EXPECT_EQ(Get("/v1/catalog/datacenters"), Json({"dc1"}));
}

TEST_F(ConsulTest, WhatIsNotServedSaysSo) {
  EXPECT_EQ(Get("/v1/event/list"), Json::array());
  EXPECT_EQ(Get("/v1/events"), Json::array());
  EXPECT_EQ(Call("PUT", "/v1/event/fire/deploy").status, 501);
  EXPECT_EQ(Call("PUT", "/v1/agent/join/10.0.0.1").status, 501);
  EXPECT_EQ(Call("GET", "/v1/acl/list").status, 401);
  for (const char* path :
       {"query", "query/1/execute", "coordinate/datacenters", "operator/raft/configuration"}) {
    const HttpResponse refused = Call("GET", std::string("/v1/") + path);
    EXPECT_EQ(refused.status, 501) << path;
    EXPECT_NE(refused.body, "");
  }
}

TEST_F(ConsulTest, NoCheckIsUnknown) {
  Put("/v1/agent/service/register", kWebWithTtl);
  const HttpResponse unknown = Call("GET", "/v1/health/state/unknown");
  EXPECT_EQ(unknown.status, 200);
  EXPECT_EQ(unknown.body, "[]");
  EXPECT_NE(Header(unknown, "X-Consul-Index"), "");
}

}  // namespace
}  // namespace cairn::server
