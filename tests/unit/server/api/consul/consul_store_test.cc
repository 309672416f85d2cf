// Consul's keys, transactions and sessions at the door: over the real store, beside etcd's API.
#include "server/api/consul/keys/consul_store.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "server/api/consul/consul_door.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/api/registry/fake_registry.h"
#include "tests/unit/server/wire/http/fake_responder.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::server {
namespace {

using storage::CompactCommand;
using storage::DeleteCommand;
using storage::GrantCommand;
using storage::PutCommand;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using Json = nlohmann::json;

class CountingRandom final : public Random {
 public:
  uint64_t Next() override { return next_ += 0x9e3779b97f4a7c15; }

 private:
  uint64_t next_ = 0;
};

class ConsulStoreTest : public ::testing::Test {
 protected:
  ConsulStoreTest() {
    ConsulStoreOptions options;
    options.kernel = &kernel_;
    options.datacenter = "dc1";
    options.registry = &registry_;
    options.random = &random_;
    options.leader_is_lost = [this] { return leader_is_lost_; };
    options.max_blocking = 3;
    options.max_answer_bytes = 1000;
    store_ = std::make_shared<ConsulStore>(options);
    store_->AddTo(router_);
  }

  std::shared_ptr<FakeResponder> Start(const std::string& method, const std::string& target,
                                       const std::string& body = "") {
    return Begin(router_, method, target, body, "10.1.1.1:4000");
  }
  HttpResponse Call(const std::string& method, const std::string& target, const std::string& body = "") {
    return Start(method, target, body)->answer.value_or(HttpResponse::Text(0, "no answer"));
  }
  Json Get(const std::string& target) { return Parse(Call("GET", target)); }
  Json Put(const std::string& target, const std::string& body = "") {
    return Parse(Call("PUT", target, body));
  }
  static Json Parse(const HttpResponse& answer) {
    EXPECT_EQ(answer.status, 200) << answer.body;
    Json json = Json::parse(answer.body, nullptr, false);
    EXPECT_FALSE(json.is_discarded()) << answer.body;
    return json;
  }
  static std::string Header(const HttpResponse& response, const std::string& name) {
    for (const auto& [known, value] : response.headers) {
      if (known == name) return value;
    }
    return "";
  }
  static int64_t Index(const HttpResponse& response) {
    return std::stoll("0" + Header(response, "X-Consul-Index"));
  }

  // Another door's changes.
  int64_t Etcd(internal::Command command) {
    int64_t revision = 0;
    kernel_.Propose(Caller::Anonymous(), std::move(command), [&](storage::Result&& result) {
      EXPECT_EQ(result.error, ClientError::kOk);
      revision = result.revision.value();
    });
    return revision;
  }
  etcdserverpb::RangeResponse Range(const std::string& key) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    etcdserverpb::RangeResponse response;
    kernel_.Range(Caller::Anonymous(), request,
                  [&](storage::Result&& result) { response.ParseFromString(result.body); });
    return response;
  }
  std::string Session(const std::string& body = "") {
    return Put("/v1/session/create", body)["ID"].get<std::string>();
  }
  // As the leader's clock would.
  void ExpireAllLeases() {
    internal::Command command;
    command.mutable_lease_expire()->set_term(1);
    for (const storage::LeaseInfo& lease : kernel_.store().AllLeases()) {
      command.mutable_lease_expire()->add_ids(lease.id.value());
    }
    Etcd(std::move(command));
  }

  LocalKernel kernel_;
  bool leader_is_lost_ = false;
  FakeRegistry registry_;
  CountingRandom random_;
  HttpRouter router_;
  std::shared_ptr<ConsulStore> store_;
};

// --- Keys ---

TEST_F(ConsulStoreTest, AKeyIsShownAsConsulDoes) {
  EXPECT_EQ(Put("/v1/kv/a/b?flags=18446744073709551615", "hello"), true);
  const HttpResponse answer = Call("GET", "/v1/kv/a/b");
  EXPECT_EQ(
      answer.body,
      R"([{"LockIndex":0,"Key":"a/b","Flags":18446744073709551615,"Value":"aGVsbG8=","CreateIndex":2,"ModifyIndex":2}])");
  EXPECT_EQ(answer.content_type, "application/json");
  EXPECT_EQ(Header(answer, "X-Consul-Index"), "2");
  EXPECT_EQ(Header(answer, "X-Consul-KnownLeader"), "true");
  EXPECT_EQ(Header(answer, "X-Consul-LastContact"), "0");
  Put("/v1/kv/empty");
  EXPECT_EQ(Get("/v1/kv/empty")[0]["Value"], nullptr);
}

TEST_F(ConsulStoreTest, AMissingKeyIsNotFoundAndHasAnIndex) {
  const HttpResponse answer = Call("GET", "/v1/kv/none");
  EXPECT_EQ(answer.status, 404);
  EXPECT_EQ(answer.body, "");
  EXPECT_EQ(Header(answer, "X-Consul-Index"), "1");
  EXPECT_EQ(Call("GET", "/v1/kv/none?recurse").status, 404);
  EXPECT_EQ(Call("GET", "/v1/kv/none?keys").status, 404);
  EXPECT_EQ(Get("/v1/kv/?keys"), Json::array()) << "of everything there is an empty list";
  EXPECT_EQ(Call("GET", "/v1/kv/").status, 400);
  EXPECT_EQ(Call("PUT", "/v1/kv/", "x").body, "Missing key name\n");
  EXPECT_EQ(Call("DELETE", "/v1/kv/").status, 400);
}

TEST_F(ConsulStoreTest, ARefusalMayNameAKeyThatIsNoText) {
  EXPECT_EQ(Put("/v1/kv/%FF?cas=5", "x"), false);
  EXPECT_EQ(Put("/v1/kv/%FF?release=%FE", "x"), false);
}

TEST_F(ConsulStoreTest, RawIsTheValueAndNothingForABrowserToRun) {
  Put("/v1/kv/page", "<script>");
  const HttpResponse answer = Call("GET", "/v1/kv/page?raw");
  EXPECT_EQ(answer.body, "<script>");
  EXPECT_EQ(answer.content_type, "text/plain");
  EXPECT_EQ(Header(answer, "X-Content-Type-Options"), "nosniff");
  EXPECT_EQ(Header(answer, "X-Consul-Index"), "2");
}

TEST_F(ConsulStoreTest, RecurseShowsAllKeysWithThePrefix) {
  for (const char* key : {"a/1", "a/2", "ab", "b"}) Put(std::string("/v1/kv/") + key + "?flags=3", key);
  const Json found = Get("/v1/kv/a/?recurse");
  ASSERT_EQ(found.size(), 2u);
  EXPECT_EQ(found[1]["Key"], "a/2");
  EXPECT_EQ(found[1]["Flags"], 3);
  EXPECT_EQ(Get("/v1/kv/?recurse").size(), 4u);
  EXPECT_EQ(Get("/v1/kv?recurse").size(), 4u);
}

TEST_F(ConsulStoreTest, KeysAreCutAtTheSeparator) {
  for (const char* key : {"a/x/1", "a/x/2", "a/y", "a/z/1", "b"}) Put(std::string("/v1/kv/") + key);
  EXPECT_EQ(Get("/v1/kv/a/?keys"), Json({"a/x/1", "a/x/2", "a/y", "a/z/1"}));
  EXPECT_EQ(Get("/v1/kv/a/?keys&separator=/"), Json({"a/x/", "a/y", "a/z/"}));
  EXPECT_EQ(Get("/v1/kv/?keys&separator=/"), Json({"a/", "b"}));
  EXPECT_EQ(Get("/v1/kv/a/?keys&seperator=/").size(), 3u) << "as older clients spell it";
}

TEST_F(ConsulStoreTest, AnAnswerTooLargeIsRefusedAndNamesWaysOut) {
  for (int i = 0; i < 3; ++i) Put("/v1/kv/big/" + std::to_string(i), std::string(400, 'x'));
  const HttpResponse answer = Call("GET", "/v1/kv/big?recurse");
  EXPECT_EQ(answer.status, 400);
  EXPECT_THAT(answer.body, HasSubstr("longer prefix"));
  EXPECT_EQ(Get("/v1/kv/big?keys").size(), 3u);
}

TEST_F(ConsulStoreTest, CasIsTrueOrFalse) {
  EXPECT_EQ(Put("/v1/kv/a?cas=1", "x"), false);
  EXPECT_EQ(Put("/v1/kv/a?cas=0", "1"), true);
  EXPECT_EQ(Put("/v1/kv/a?cas=0", "x"), false);
  const int64_t index = Get("/v1/kv/a")[0]["ModifyIndex"];
  EXPECT_EQ(Put("/v1/kv/a?cas=" + std::to_string(index), "2"), true);
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/a?cas=" + std::to_string(index))), false);
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/a?cas=" + std::to_string(index + 1))), true);
  EXPECT_EQ(Call("GET", "/v1/kv/a").status, 404);
}

TEST_F(ConsulStoreTest, WhatCannotBeAskedTogetherOrReadIsRefused) {
  EXPECT_EQ(Call("PUT", "/v1/kv/a?cas=1&acquire=s").body, "Conflicting flags: cas&acquire\n");
  EXPECT_EQ(Call("DELETE", "/v1/kv/a?recurse&cas=1").status, 400);
  EXPECT_EQ(Call("PUT", "/v1/kv/a?cas=x").status, 400);
  EXPECT_EQ(Call("PUT", "/v1/kv/a?flags=-1").status, 400);
  EXPECT_EQ(Call("DELETE", "/v1/kv/a?cas=").status, 400);
  EXPECT_EQ(Call("GET", "/v1/kv/a?index=x").status, 400);
  EXPECT_EQ(Call("GET", "/v1/kv/a?stale&consistent").status, 400);
  EXPECT_EQ(Call("GET", "/v1/kv/a?dc=other").body, "No path to datacenter\n");
  EXPECT_EQ(Call("PUT", "/v1/kv/a?dc=other").status, 500);
  EXPECT_EQ(Call("DELETE", "/v1/kv/a?dc=other").status, 500);
  EXPECT_EQ(router_.MaxBodyBytes("PUT", "/v1/kv/a"), size_t{512} << 10);
}

TEST_F(ConsulStoreTest, DeletionIsOfOneKeyOrOfAllBelow) {
  for (const char* key : {"a", "a/1", "a/2", "b"}) Put(std::string("/v1/kv/") + key, "1");
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/a")), true);
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/a")), true) << "it is gone, which is what was asked for";
  EXPECT_EQ(Get("/v1/kv/?keys"), Json({"a/1", "a/2", "b"}));
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/a/?recurse")), true);
  EXPECT_EQ(Get("/v1/kv/?keys"), Json({"b"}));
  EXPECT_EQ(Parse(Call("DELETE", "/v1/kv/?recurse")), true);
  EXPECT_EQ(Get("/v1/kv/?keys"), Json::array());
}

// --- One key by two doors ---

TEST_F(ConsulStoreTest, EachDoorSeesTheOthersPutsAndDeletionsUnderOneRevision) {
  const int64_t revision = Etcd(PutCommand("k", "from etcd"));
  Json shown = Get("/v1/kv/k")[0];
  EXPECT_EQ(shown["CreateIndex"], revision);
  EXPECT_EQ(shown["ModifyIndex"], revision);
  EXPECT_EQ(Put("/v1/kv/k?cas=" + std::to_string(revision) + "&flags=4", "from consul"), true);
  const auto seen = Range("k");
  EXPECT_EQ(seen.kvs(0).value(), "from consul");
  EXPECT_EQ(seen.kvs(0).version(), 2);
  shown = Get("/v1/kv/k")[0];
  EXPECT_EQ(shown["ModifyIndex"], seen.kvs(0).mod_revision());
  EXPECT_EQ(shown["CreateIndex"], revision);
  const int64_t later = Etcd(PutCommand("k", "again"));
  shown = Get("/v1/kv/k")[0];
  EXPECT_EQ(shown["ModifyIndex"], later);
  EXPECT_EQ(shown["Flags"], 4) << "etcd knows nothing of flags and leaves them";
  Etcd(DeleteCommand("k"));
  EXPECT_EQ(Call("GET", "/v1/kv/k").status, 404);
  Etcd(PutCommand("k", "new"));
  EXPECT_EQ(Get("/v1/kv/k")[0]["Flags"], 0);
  Call("DELETE", "/v1/kv/k");
  EXPECT_EQ(Range("k").count(), 0);
}

// --- Sessions and locks ---

TEST_F(ConsulStoreTest, ASessionIsShownAsConsulDoes) {
  const std::string id = Session(R"({"name":"n","ttl":"10s","lockdelay":"5s","behavior":"delete"})");
  EXPECT_THAT(id, MatchesRegex("[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}"));
  const HttpResponse answer = Call("GET", "/v1/session/info/" + id);
  EXPECT_EQ(answer.body,
            R"([{"ID":")" + id +
                R"(","Name":"n","Node":"10.1.1.1","LockDelay":5000000000,"Behavior":"delete","TTL":"10s",)"
                R"("NodeChecks":["serfHealth"],"ServiceChecks":null,"CreateIndex":2,"ModifyIndex":2}])");
  EXPECT_EQ(Header(answer, "X-Consul-Index"), "2");
  EXPECT_EQ(Get("/v1/session/list"), Json::parse(answer.body));
  EXPECT_EQ(Get("/v1/session/node/10.1.1.1"), Json::parse(answer.body));
  EXPECT_EQ(Get("/v1/session/node/elsewhere"), Json::array());
  EXPECT_EQ(Put("/v1/session/renew/" + id), Json::parse(answer.body));
  EXPECT_EQ(Put("/v1/session/destroy/" + id), true);
  EXPECT_EQ(Get("/v1/session/info/" + id), Json::array());
  EXPECT_EQ(Call("PUT", "/v1/session/renew/" + id).body, "Session id '" + id + "' not found");
  EXPECT_EQ(Call("PUT", "/v1/session/renew/" + id).status, 404);
  EXPECT_EQ(Put("/v1/session/destroy/" + id), true) << "it has ended, which is what was asked for";
}

TEST_F(ConsulStoreTest, AnIdThatIsNoTextIsThatOfNoSession) {
  const int before = kernel_.proposals();
  EXPECT_EQ(Put("/v1/session/destroy/a%ff"), true);
  EXPECT_EQ(kernel_.proposals(), before) << "members could not read it";
  EXPECT_EQ(Call("PUT", "/v1/session/renew/a%ff").status, 404);
  EXPECT_EQ(Get("/v1/session/info/a%ff"), Json::array());
}

TEST_F(ConsulStoreTest, ASessionWithoutABodyHasConsulsDefaults) {
  const Json session = Get("/v1/session/info/" + Session())[0];
  EXPECT_EQ(session["LockDelay"], 15'000'000'000);
  EXPECT_EQ(session["Behavior"], "release");
  EXPECT_EQ(session["TTL"], "");
  EXPECT_EQ(session["NodeChecks"], Json({"serfHealth"}));
  EXPECT_NE(Session(), Session());
  EXPECT_EQ(Put("/v1/session/renew/" + session["ID"].get<std::string>()).size(), 1u)
      << "it has nothing to renew";
}

TEST_F(ConsulStoreTest, SmallLockDelaysAreSecondsAndLargeOnesNanoseconds) {
  const auto delay = [&](const std::string& written) {
    return Get("/v1/session/info/" + Session(R"({"LockDelay":)" + written + "}"))[0]["LockDelay"]
        .get<int64_t>();
  };
  EXPECT_EQ(delay("5"), 5'000'000'000);
  EXPECT_EQ(delay("0"), 0);
  EXPECT_EQ(delay("2000000000"), 2'000'000'000);
  EXPECT_EQ(delay("\"1m\""), 60'000'000'000);
}

TEST_F(ConsulStoreTest, ASessionThatCannotBeIsRefusedAndSaysWhy) {
  for (const auto& [body, status, text] : std::vector<std::tuple<std::string, int, std::string>>{
           {R"({"TTL":"5s"})", 400, "Invalid Session TTL '5000000000', must be between [10s=24h0m0s]"},
           {R"({"TTL":"25h"})", 400, "Invalid Session TTL"},
           {R"({"TTL":"soon"})", 400, "Session TTL 'soon' invalid"},
           {R"({"Behavior":"keep"})", 400, "Invalid Behavior setting 'keep'"},
           {R"({"LockDelay":"-1s"})", 400, "LockDelay"},
           {R"({"LockDelay":[]})", 400, "LockDelay"},
           {R"({"Checks":"serfHealth"})", 400, "list of check ids"},
           {R"({"ServiceChecks":[{}]})", 400, "objects with ID"},
           {R"({"Name":7})", 400, "Name must be a string"},
           {"[]", 400, "a JSON object is wanted"},
           {"{", 400, "a JSON object is wanted"},
           {R"({"Node":"elsewhere"})", 500, "Missing node registration"},
           {R"({"Checks":["service:web"]})", 500, "Missing check 'service:web' registration"}}) {
    const HttpResponse answer = Call("PUT", "/v1/session/create", body);
    EXPECT_EQ(answer.status, status) << body;
    EXPECT_THAT(answer.body, HasSubstr(text)) << body;
  }
  EXPECT_EQ(Get("/v1/session/list"), Json::array());
}

TEST_F(ConsulStoreTest, ALockIsHeldByOneSessionUntilItReleases) {
  const std::string first = Session();
  const std::string second = Session();
  EXPECT_EQ(Put("/v1/kv/lock?acquire=" + first, "1"), true);
  EXPECT_EQ(Put("/v1/kv/lock?acquire=" + second, "2"), false);
  Json held = Get("/v1/kv/lock")[0];
  EXPECT_EQ(held["Session"], first);
  EXPECT_EQ(held["LockIndex"], 1);
  EXPECT_EQ(Put("/v1/kv/lock?release=" + second), false);
  EXPECT_EQ(Put("/v1/kv/lock?release=" + first, "done"), true);
  EXPECT_FALSE(Get("/v1/kv/lock")[0].contains("Session"));
  EXPECT_EQ(Put("/v1/kv/lock?acquire=" + second, "2"), true);
  const HttpResponse unknown = Call("PUT", "/v1/kv/lock?acquire=nobody", "3");
  EXPECT_EQ(unknown.status, 500);
  EXPECT_THAT(unknown.body, HasSubstr("invalid session \"nobody\""));
}

TEST_F(ConsulStoreTest, ATtlThatRunsOutReleasesTheLockAndTheLockDelayIsKept) {
  const std::string first = Session(R"({"TTL":"10s","LockDelay":"15s"})");
  const std::string second = Session();
  Put("/v1/kv/lock?acquire=" + first, "1");
  ExpireAllLeases();
  EXPECT_EQ(Get("/v1/session/info/" + first), Json::array());
  EXPECT_FALSE(Get("/v1/kv/lock")[0].contains("Session"));
  EXPECT_EQ(Put("/v1/kv/lock?acquire=" + second, "2"), false);
  ExpireAllLeases();
  EXPECT_EQ(Put("/v1/kv/lock?acquire=" + second, "2"), true);
}

TEST_F(ConsulStoreTest, ASessionNamesChecksOfItsNodesServices) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance* instance = request.add_instances();
  instance->set_namespace_("default");
  instance->set_service("web");
  instance->set_id("10.1.1.1/w");
  instance->set_address("10.1.1.1");
  instance->set_ttl_s(10);
  registry_.Register(Caller::Anonymous(), request, [](auto) {});
  // The registry's own record, which the store's rules look at.
  internal::RegistryCommand registration;
  internal::InstanceKey* key = registration.mutable_register_()->mutable_key();
  key->set_namespace_("default");
  key->set_service("web");
  key->set_id("10.1.1.1/w");
  registration.mutable_register_()->set_ttl_s(10);
  Etcd(storage::Replicated(registration));
  const std::string id = Session(R"({"Checks":["serfHealth","service:w"]})");
  const std::string other = Session(R"({"NodeChecks":[],"ServiceChecks":[{"ID":"service:w"}]})");
  EXPECT_EQ(Get("/v1/session/info/" + id)[0]["NodeChecks"], Json({"serfHealth", "service:w"}));
  EXPECT_EQ(Get("/v1/session/info/" + other)[0]["ServiceChecks"],
            Json({{{"ID", "service:w"}, {"Namespace", ""}}}));
  Put("/v1/kv/lock?acquire=" + id, "1");
  internal::RegistryCommand critical;
  *critical.mutable_set_status()->mutable_key() = *key;
  critical.mutable_set_status()->set_state(cairn::v1::INSTANCE_STATE_CRITICAL);
  Etcd(storage::Replicated(critical));
  EXPECT_EQ(Get("/v1/session/list"), Json::array());
  EXPECT_FALSE(Get("/v1/kv/lock")[0].contains("Session"));
}

// --- Transactions ---

TEST_F(ConsulStoreTest, ATransactionIsAllOrNothing) {
  const Json done = Put("/v1/txn", R"([{"KV":{"Verb":"set","Key":"a","Value":"MQ==","Flags":3}},
                                        {"kv":{"verb":"get","key":"a"}},
                                        {"KV":{"Verb":"delete","Key":"a"}},
                                        {"KV":{"Verb":"set","Key":"b","Value":null}}])");
  EXPECT_EQ(done["Errors"], nullptr);
  ASSERT_EQ(done["Results"].size(), 3u) << "a deletion shows nothing";
  EXPECT_EQ(done["Results"][0]["KV"]["Value"], nullptr);
  EXPECT_EQ(done["Results"][1]["KV"]["Value"], "MQ==");
  EXPECT_EQ(done["Results"][1]["KV"]["Flags"], 3);
  EXPECT_EQ(Range("b").kvs(0).mod_revision(), 2) << "one revision, that of etcd's";

  const HttpResponse failed = Call("PUT", "/v1/txn", R"([{"KV":{"Verb":"set","Key":"c","Value":"MQ=="}},
                                                         {"KV":{"Verb":"check-index","Key":"b","Index":99}},
                                                         {"KV":{"Verb":"make-coffee","Key":"b"}}])");
  EXPECT_EQ(failed.status, 409);
  EXPECT_EQ(failed.content_type, "application/json");
  const Json errors = Json::parse(failed.body);
  EXPECT_EQ(errors["Results"], nullptr);
  EXPECT_EQ(errors["Errors"][0]["OpIndex"], 1);
  EXPECT_THAT(errors["Errors"][0]["What"].get<std::string>(), HasSubstr("current modify index 2 != 99"));
  EXPECT_EQ(errors["Errors"][1]["What"], "unknown KV verb \"make-coffee\"");
  EXPECT_EQ(Range("c").count(), 0);
}

TEST_F(ConsulStoreTest, ATransactionOfMoreThan128OperationsOrOfOtherThingsIsRefused) {
  Json ops = Json::array();
  for (int i = 0; i < 129; ++i) ops.push_back({{"KV", {{"Verb", "get-or-empty"}, {"Key", "k"}}}});
  const HttpResponse many = Call("PUT", "/v1/txn", ops.dump());
  EXPECT_EQ(many.status, 413);
  EXPECT_EQ(many.body, "Transaction contains too many operations (129 > 128)");
  ops.erase(0);
  EXPECT_EQ(Put("/v1/txn", ops.dump())["Results"].size(), 128u);
  EXPECT_EQ(Put("/v1/txn", "[]")["Results"], Json::array());
  for (const char* body : {"{}", "", "[1]", R"([{"Node":{"Verb":"set"}}])", R"([{"KV":{"Verb":1}}])",
                           R"([{"KV":{"Verb":"set","Key":"a","Value":"not base64!"}}])",
                           R"([{"KV":{"Verb":"set","Key":"a","Flags":-1}}])"}) {
    const HttpResponse answer = Call("PUT", "/v1/txn", body);
    EXPECT_EQ(answer.status, 400) << body;
    EXPECT_THAT(answer.body, HasSubstr("Failed to parse body")) << body;
  }
}

// --- Blocking queries ---

TEST_F(ConsulStoreTest, ABlockingQueryIsAnsweredByEitherDoorsChange) {
  Put("/v1/kv/k", "1");
  const auto first = Start("GET", "/v1/kv/k?index=2&wait=1m");
  EXPECT_FALSE(first->answered());
  const int64_t revision = Etcd(PutCommand("k", "2"));
  kernel_.Settle();
  ASSERT_TRUE(first->answered());
  EXPECT_EQ(Index(*first->answer), revision);
  EXPECT_EQ(Json::parse(first->answer->body)[0]["Value"], "Mg==");
  const auto second = Start("GET", "/v1/kv/k?index=" + std::to_string(revision));
  Call("DELETE", "/v1/kv/k");
  kernel_.Settle();
  ASSERT_TRUE(second->answered());
  EXPECT_EQ(second->answer->status, 404);
  EXPECT_EQ(Index(*second->answer), revision + 1);
  const auto third = Start("GET", "/v1/kv/k?index=" + std::to_string(revision + 1));
  EXPECT_FALSE(third->answered()) << "a missing key can be waited for";
  Put("/v1/kv/k", "back");
  kernel_.Settle();
  EXPECT_TRUE(third->answered());
}

TEST_F(ConsulStoreTest, AQueryForWhatIsMissingReturnsWhenAnyKeyChanges) {
  for (const std::string path : {"app,prod/?recurse", "app,prod/?keys", "none?raw"}) {
    const int64_t before = Etcd(PutCommand("app/data", "1"));
    Session();
    EXPECT_EQ(Index(Call("GET", "/v1/kv/" + path)), before);
    const auto waiting = Start("GET", "/v1/kv/" + path + "&index=" + std::to_string(before));
    kernel_.Settle();
    kernel_.fake_loop().Advance(absl::Seconds(10));
    Session();
    kernel_.Settle();
    EXPECT_FALSE(waiting->answered());
    const int64_t after = Etcd(PutCommand("app/data", "2"));
    kernel_.Settle();
    ASSERT_TRUE(waiting->answered()) << path;
    EXPECT_EQ(waiting->answer->status, 404);
    EXPECT_EQ(Index(*waiting->answer), after);
  }
}

TEST_F(ConsulStoreTest, ABusyStoreDoesNotMakeClientsOfMissingKeysSpin) {
  Etcd(PutCommand("other", "1"));
  const auto missing = Start("GET", "/v1/kv/none?index=1");
  const auto created = Start("GET", "/v1/kv/new?index=1");
  kernel_.Settle();
  const int64_t revision = Etcd(PutCommand("new", "1"));
  kernel_.Settle();
  EXPECT_TRUE(created->answered()) << "its own change is not delayed";
  EXPECT_FALSE(missing->answered());
  kernel_.fake_loop().Advance(absl::Milliseconds(500));
  kernel_.Settle();
  ASSERT_TRUE(missing->answered());
  EXPECT_EQ(Index(*missing->answer), revision);
}

TEST_F(ConsulStoreTest, TenThousandUnrelatedWritesWakeNobody) {
  Put("/v1/kv/app/k", "1");
  const auto key = Start("GET", "/v1/kv/app/k?index=2");
  const auto tree = Start("GET", "/v1/kv/app/?recurse&index=2");
  const auto sessions = Start("GET", "/v1/session/list?index=1");
  const int barriers = kernel_.barriers();
  for (int i = 0; i < 5000; ++i) {
    Etcd(PutCommand("apq" + std::to_string(i), "x"));
    Etcd(PutCommand("app", std::to_string(i)));
  }
  kernel_.Settle();
  EXPECT_EQ(store_->stats().wakes, 0u);
  EXPECT_EQ(kernel_.barriers(), barriers);
  EXPECT_FALSE(key->answered() || tree->answered() || sessions->answered());
  Put("/v1/kv/app/other", "1");
  kernel_.Settle();
  EXPECT_EQ(store_->stats().wakes, 1u);
  EXPECT_TRUE(tree->answered());
  EXPECT_FALSE(key->answered());
  EXPECT_FALSE(sessions->answered());
  Session();
  kernel_.Settle();
  EXPECT_TRUE(sessions->answered());
  EXPECT_FALSE(key->answered());
}

TEST_F(ConsulStoreTest, AllWhoWaitForTheSameLookOnceTogether) {
  Put("/v1/kv/app/k", "1");
  std::vector<std::shared_ptr<FakeResponder>> waiting;
  for (const char* wait : {"1m", "2m", "3m"})
    waiting.push_back(Start("GET", std::string("/v1/kv/app/?recurse&index=2&wait=") + wait));
  kernel_.Settle();
  const uint64_t looked = store_->stats().reads;
  Put("/v1/kv/app/other", "1");
  kernel_.Settle();
  EXPECT_EQ(store_->stats().reads, looked + 1);
  for (const auto& one : waiting) {
    ASSERT_TRUE(one->answered());
    EXPECT_EQ(Json::parse(one->answer->body).size(), 2u);
    EXPECT_EQ(Index(*one->answer), 3);
  }
  EXPECT_EQ(store_->stats().held_reads, 0u);
}

TEST_F(ConsulStoreTest, WhoAsksDuringALookOfOthersIsAnsweredByTheNext) {
  Put("/v1/kv/k", "1");
  registry_.holds_barriers = true;
  const auto first = Start("GET", "/v1/kv/k?index=1");
  kernel_.Settle();
  const auto second = Start("GET", "/v1/kv/k?index=1");
  kernel_.Settle();
  EXPECT_EQ(registry_.PassBarriers(), 1u);
  EXPECT_TRUE(first->answered());
  EXPECT_FALSE(second->answered()) << "that look may have missed what was written before it asked";
  kernel_.Settle();
  EXPECT_EQ(registry_.PassBarriers(), 1u);
  EXPECT_TRUE(second->answered());
}

TEST_F(ConsulStoreTest, WhoWaitsForALockHearsOfItsRelease) {
  const std::string id = Session(R"({"TTL":"10s"})");
  Put("/v1/kv/lock?acquire=" + id, "1");
  const HttpResponse held = Call("GET", "/v1/kv/lock");
  const auto waiting = Start("GET", "/v1/kv/lock?index=" + Header(held, "X-Consul-Index"));
  const auto keys = Start("GET", "/v1/kv/lock?keys&index=" + Header(held, "X-Consul-Index"));
  EXPECT_FALSE(waiting->answered());
  ExpireAllLeases();
  kernel_.Settle();
  ASSERT_TRUE(waiting->answered());
  EXPECT_FALSE(Json::parse(waiting->answer->body)[0].contains("Session"));
  EXPECT_GT(Index(*waiting->answer), Index(held));
  EXPECT_EQ(Json::parse(waiting->answer->body)[0]["ModifyIndex"], Index(*waiting->answer));
  EXPECT_FALSE(keys->answered()) << "the names are as they were";
}

TEST_F(ConsulStoreTest, AWaitThatRunsOutShowsWhatThereIsWithTheSameIndex) {
  Put("/v1/kv/k", "1");
  const auto waiting = Start("GET", "/v1/kv/k?index=2&wait=10s");
  Etcd(PutCommand("other", "1"));
  kernel_.fake_loop().Advance(absl::Seconds(9));
  EXPECT_FALSE(waiting->answered());
  kernel_.fake_loop().Advance(absl::Seconds(2));
  ASSERT_TRUE(waiting->answered());
  EXPECT_EQ(waiting->answer->status, 200);
  EXPECT_EQ(Index(*waiting->answer), 2);
  EXPECT_EQ(store_->stats().held_reads, 0u);
}

TEST_F(ConsulStoreTest, AnIndexNeverGoesBackWhenDeletionsAreForgotten) {
  Put("/v1/kv/t/1", "1");
  Put("/v1/kv/t/2", "1");
  Call("DELETE", "/v1/kv/t/2");
  const int64_t tree = Index(Call("GET", "/v1/kv/t/?recurse"));
  const int64_t gone = Index(Call("GET", "/v1/kv/t/2"));
  EXPECT_EQ(tree, 4);
  EXPECT_EQ(gone, 4);
  for (int i = 0; i < 3; ++i) Etcd(PutCommand("other", std::to_string(i)));
  Etcd(CompactCommand(6));
  while (kernel_.store().DoBackgroundWork(absl::Milliseconds(1)) == storage::BackgroundWork::kMore)
    kernel_.Settle();
  EXPECT_EQ(Index(Call("GET", "/v1/kv/t/?recurse")), 6) << "the deletion is not known any more";
  EXPECT_EQ(Index(Call("GET", "/v1/kv/t/2")), 7) << "the latest change of any key";
  EXPECT_EQ(Index(Call("GET", "/v1/kv/t/1")), 2) << "of one key that is there all is known";
}

TEST_F(ConsulStoreTest, BlockingQueriesAreLimitedAndGoWithTheirClients) {
  Put("/v1/kv/k", "1");
  auto first = Start("GET", "/v1/kv/k?index=2");
  const auto second = Start("GET", "/v1/kv/k?index=2");
  const auto third = Start("GET", "/v1/session/list?index=2");
  EXPECT_EQ(Call("GET", "/v1/kv/k?index=2").status, 429);
  EXPECT_EQ(Call("GET", "/v1/kv/k").status, 200);
  ASSERT_NE(first->gone, nullptr);
  first->gone();
  first.reset();
  EXPECT_EQ(store_->stats().held_reads, 2u);
  EXPECT_FALSE(Start("GET", "/v1/kv/k?index=2")->answered());
}

// --- Without a quorum ---

TEST_F(ConsulStoreTest, WhatAMemberHasThatIsBehindItsLeaderIsNoAnswer) {
  registry_.linearizable_reads = absl::UnavailableError("timed out");
  EXPECT_EQ(Call("GET", "/v1/kv/k").status, 500);
}

TEST_F(ConsulStoreTest, WithoutAQuorumOnlyStaleReadsAreAnswered) {
  Put("/v1/kv/k", "1");
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  kernel_.set_failure(ClientError::kNoLeader);
  kernel_.set_leader(raft::NodeId());
  const HttpResponse read = Call("GET", "/v1/kv/k?stale");
  EXPECT_EQ(read.status, 200);
  EXPECT_EQ(Header(read, "X-Consul-KnownLeader"), "false");
  EXPECT_EQ(Call("GET", "/v1/kv/k").status, 500);
  EXPECT_EQ(Call("GET", "/v1/kv/k?consistent").status, 500);
  for (const auto& [method, target] :
       std::vector<std::pair<std::string, std::string>>{{"PUT", "/v1/kv/k"},
                                                        {"DELETE", "/v1/kv/k"},
                                                        {"PUT", "/v1/session/create"},
                                                        {"PUT", "/v1/session/renew/x"},
                                                        {"PUT", "/v1/session/destroy/x"}}) {
    const HttpResponse answer = Call(method, target);
    EXPECT_EQ(answer.status, 500) << target;
    EXPECT_THAT(answer.body, HasSubstr("No cluster leader")) << target;
  }
  EXPECT_EQ(Call("PUT", "/v1/txn", "[]").status, 500);
}

TEST_F(ConsulStoreTest, WithoutAQuorumForLongReadsAskForNone) {
  Put("/v1/kv/k", "1");
  registry_.linearizable_reads = absl::InternalError("it was asked");
  leader_is_lost_ = true;
  kernel_.set_time_without_leader(absl::Seconds(7));
  EXPECT_THAT(Call("GET", "/v1/kv/k").body, HasSubstr("has not kept up with a leader"));
}

TEST_F(ConsulStoreTest, ASessionsLeaseIsTwoTtls) {
  const std::string session = Session(R"({"TTL":"10.5s"})");
  EXPECT_EQ(Get("/v1/session/info/" + session)[0]["TTL"], "10.5s");
  EXPECT_EQ(kernel_.store().AllLeases().at(0).granted_ttl_s, 21);
}

TEST_F(ConsulStoreTest, WithoutAQuorumOnlyAStaleReadShowsALock) {
  Put("/v1/kv/k?acquire=" + Session());
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  kernel_.set_leader(raft::NodeId());
  for (const bool is_lost : {false, true}) {
    leader_is_lost_ = is_lost;
    for (const std::string target : {"/v1/kv/k?", "/v1/kv/?recurse&", "/v1/session/list?"}) {
      EXPECT_EQ(Call("GET", target).status, 500) << target;
      EXPECT_EQ(Call("GET", target + "stale").status, 200) << target;
    }
  }
}

TEST_F(ConsulStoreTest, AWaitingReadOfALockOutlastsAnElectionButNotALostQuorum) {
  Put("/v1/kv/lock?acquire=" + Session());
  Put("/v1/kv/plain");
  const std::string index = "?index=" + Header(Call("GET", "/v1/kv/plain"), "X-Consul-Index");
  const auto lock = Start("GET", "/v1/kv/lock" + index);
  const auto plain = Start("GET", "/v1/kv/plain" + index);
  const auto stale = Start("GET", "/v1/kv/plain" + index + "&stale");
  for (const int age_s : {0, 6, 0, 7}) {
    EXPECT_FALSE(lock->answered() || plain->answered());
    kernel_.set_time_without_leader(absl::Seconds(age_s));
    kernel_.Settle();
    kernel_.fake_loop().Advance(absl::Seconds(7));
  }
  for (const auto& read : {lock, plain}) EXPECT_EQ(read->answer.value_or(HttpResponse()).status, 500);
  EXPECT_FALSE(stale->answered());
  EXPECT_EQ(store_->stats().held_reads, 1u);
}

TEST_F(ConsulStoreTest, AConsistentReadOfOldDataDoesNotWaitForItsTimeLimit) {
  registry_.holds_barriers = true;
  kernel_.set_time_without_leader(absl::Seconds(7));
  const auto read = Start("GET", "/v1/kv/lock?consistent");
  EXPECT_FALSE(read->answered());
  kernel_.fake_loop().Advance(absl::Seconds(1));
  EXPECT_EQ(read->answer.value_or(HttpResponse()).status, 500);
}

TEST_F(ConsulStoreTest, AFullDiskIsSaidToBe) {
  kernel_.set_failure(ClientError::kNoSpace);
  const HttpResponse answer = Call("PUT", "/v1/kv/k", "1");
  EXPECT_EQ(answer.status, 429);
  EXPECT_THAT(answer.body, HasSubstr("database space exceeded"));
}

TEST_F(ConsulStoreTest, AnObjectOfVeryManyFieldsIsRefusedAtOnce) {
  std::string body = "[{\"KV\":1";
  for (int i = 0; i < 90'000; ++i) body += ",\"" + std::to_string(i) + "\":1";
  EXPECT_EQ(Call("PUT", "/v1/txn", body + "}]").status, 400);
}

}  // namespace
}  // namespace cairn::server
