#include "server/api/registry/registry_routes.h"

#include <memory>
#include <set>
#include <string>

#include "boost/asio/executor_work_guard.hpp"
#include "gmock/gmock.h"
#include "google/protobuf/descriptor.h"
#include "nlohmann/json.hpp"
#include "server/api/registry/plain_registry.h"
#include "tests/harness/paths.h"
#include "tests/unit/common/formats/yaml_file.h"
#include "tests/unit/server/api/registry/fake_registry.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Json = nlohmann::json;

class RegistryRoutesTest : public ::testing::Test {
 protected:
  RegistryRoutesTest() { RegisterRegistryRoutes(router_, registry_, {worker_, worker_}); }

  Json Call(const std::string& method, const std::string& target, const std::string& body = "") {
    const HttpResponse answer = Ask(router_, method, target, body);
    EXPECT_EQ(answer.status, 200) << answer.body;
    EXPECT_EQ(answer.content_type, "application/json");
    return Json::parse(answer.body);
  }
  void RegisterOne(const std::string& id) {
    Call("POST", "/v1/registry/register",
         R"({"instances":[{"service":"web","id":")" + id + R"(","address":"10.0.0.1","ttlS":10}]})");
  }
  std::shared_ptr<FakeResponder> Watch(const std::string& query,
                                       std::vector<std::pair<std::string, std::string>> headers = {}) {
    return Begin(router_, "GET", "/v1/registry/watch" + query, "", "127.0.0.1:1", std::move(headers));
  }
  static std::shared_ptr<const std::string> Serialized(int64_t revision, bool full = false, bool end = false,
                                                       bool change = false) {
    cairn::v1::WatchResponse response;
    response.mutable_header()->set_revision(revision);
    response.set_full_state(full);
    response.set_full_state_end(end);
    if (change) response.add_changes()->mutable_instance()->set_id("a");
    return std::make_shared<const std::string>(response.SerializeAsString());
  }

  FakeRegistry registry_;
  boost::asio::io_context loop_;
  rpc::RequestWorker worker_{loop_};
  HttpRouter router_{HttpRouter::Errors::kJson};
};

TEST_F(RegistryRoutesTest, EveryCallHasAPostWithItsMessage) {
  const Json registered =
      Call("POST", "/v1/registry/register",
           R"({"instances":[{"service":"web","id":"a","address":"10.0.0.1","ttl_s":10}]})");
  EXPECT_EQ(registered["results"][0]["generation"], "1");
  EXPECT_EQ(registered["results"][0]["ttlS"], 10);
  EXPECT_EQ(
      Call("POST", "/v1/registry/pick",
           R"({"service":"web","policy":"PICK_POLICY_MAGLEV","key":"k","avoidIds":["b"]})")["instance"]["id"],
      "a");
  EXPECT_EQ(registry_.pick_requests[0].policy(), cairn::v1::PICK_POLICY_MAGLEV);
  EXPECT_EQ(registry_.pick_requests[0].avoid_ids(0), "b");
  const Json beaten = Call("POST", "/v1/registry/heartbeat",
                           R"({"heartbeats":[{"instance":{"service":"web","id":"a"},
                               "state":"INSTANCE_STATE_WARNING","note":"slow"},
                               {"instance":{"service":"web","id":"b"}}]})");
  EXPECT_EQ(beaten["notFound"], Json::array({1}));
  const Json set = Call("POST", "/v1/registry/set-status",
                        R"({"instance":{"service":"web","id":"a"},"state":"INSTANCE_STATE_CRITICAL"})");
  EXPECT_EQ(set["instance"]["setState"], "INSTANCE_STATE_CRITICAL");
  const Json drained = Call("POST", "/v1/registry/drain", R"({"instance":{"service":"web","id":"a"}})");
  EXPECT_EQ(drained["instance"]["draining"], true);
  EXPECT_EQ(Call("POST", "/v1/registry/discover", R"({"service":"web"})")["instances"].size(), 1u);
  EXPECT_EQ(Call("POST", "/v1/registry/services", "{}")["services"][0]["service"], "web");
  EXPECT_EQ(Call("POST", "/v1/registry/subscribers", "{}")["subscribers"], Json::array());
  EXPECT_EQ(
      Call("POST", "/v1/registry/deregister", R"({"instances":[{"service":"web","id":"a"}]})")["notFound"],
      Json::array());
  EXPECT_THAT(registry_.instances(), IsEmpty());
}

TEST_F(RegistryRoutesTest, ReadsCanBeAskedByAQuery) {
  RegisterOne("a");
  EXPECT_EQ(Call("GET",
                 "/v1/registry/discover?service=web&only_healthy=true&onlyHealthy=true"
                 "&tags=x&tags=y&metadata=zone:a:b&limit=5&min_revision=1")["instances"]
                .size(),
            1u);
  const Json picked = Call("GET",
                           "/v1/registry/pick?service=web&policy=PICK_POLICY_RING_HASH&key=k&tags=x"
                           "&from_zone=north&avoid_ids=b&avoid_ids=c&max_age_ms=5");
  EXPECT_EQ(picked["instance"]["id"], "a");
  const cairn::v1::PickRequest& asked = registry_.pick_requests.back();
  EXPECT_EQ(asked.policy(), cairn::v1::PICK_POLICY_RING_HASH);
  EXPECT_EQ(asked.selector().tags(0), "x");
  EXPECT_EQ(asked.avoid_ids_size(), 2);
  registry_.linearizable_reads = absl::UnavailableError("no leader");
  EXPECT_EQ(Ask(router_, "GET", "/v1/registry/discover?service=web").status, 503);
  EXPECT_EQ(Call("GET", "/v1/registry/discover?service=web&stale=true")["header"]["ageMs"], "1500");
  EXPECT_EQ(Call("GET", "/v1/registry/services?stale")["services"].size(), 1u);
}

TEST_F(RegistryRoutesTest, WhatTheMessageDoesNotHaveIsRefused) {
  for (const std::string target :
       {"discover?service=web&colour=red", "discover?limit=x", "discover?stale=perhaps",
        "discover?selector=x", "pick?service=web&policy=best", "pick?service=web&policy=4",
        "discover?service=a&service=b", "discover?metadata=x", "services?tags=x"}) {
    const HttpResponse refused = Ask(router_, "GET", "/v1/registry/" + target);
    EXPECT_EQ(refused.status, 400) << target;
    EXPECT_THAT(refused.body, HasSubstr("docs/openapi/registry.yaml"));
  }
  const std::string deep = std::string(10'000, '[');
  for (const std::string& body :
       {std::string(), std::string("x"), std::string("[]"), std::string(R"({"colour":1})"),
        std::string(R"({"instances":5})"), std::string(R"({"instances":[{"ttlS":-1}]})"),
        std::string("{\"instances\":") + deep, std::string("{\"instances\":[{\"id\":\"\xff\"}]}")}) {
    EXPECT_EQ(Ask(router_, "POST", "/v1/registry/register", body).status, 400) << body.substr(0, 50);
  }
  EXPECT_EQ(Ask(router_, "POST", "/v1/registry/discover?service=web", "{}").status, 400);
}

TEST_F(RegistryRoutesTest, ErrorsOfTheRegistryAreShownWithTheirCode) {
  registry_.writes = absl::ResourceExhaustedError("too many requests");
  const HttpResponse refused = Ask(router_, "POST", "/v1/registry/deregister", "{}");
  EXPECT_EQ(refused.status, 429);
  EXPECT_THAT(refused.body, HasSubstr(R"("code":"RESOURCE_EXHAUSTED","message":"too many requests")"));
}

// --- Events ---

TEST_F(RegistryRoutesTest, AWatchIsAStreamOfEvents) {
  const auto responder = Watch("?service=web&tags=a&client_name=me");
  ASSERT_TRUE(responder->streaming);
  EXPECT_EQ(responder->answer->content_type, "text/event-stream");
  ASSERT_EQ(registry_.watch_requests.size(), 1u);
  EXPECT_EQ(registry_.watch_requests[0].selector().tags(0), "a");
  TableWatchSink& sink = *registry_.sinks[0];

  EXPECT_TRUE(sink.OnResponse(Serialized(5, /*full=*/true)));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("event: state\ndata: {\"header\":{"));
  responder->stream.clear();
  EXPECT_TRUE(sink.OnResponse(Serialized(5, /*full=*/true, /*end=*/true)));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("id: 5\nevent: state\ndata: {"));
  responder->stream.clear();
  EXPECT_TRUE(sink.OnResponse(Serialized(6, false, false, /*change=*/true)));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("id: 6\nevent: changes\ndata: {"));
  responder->stream.clear();
  EXPECT_TRUE(sink.OnResponse(Serialized(9)));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("id: 9\nevent: progress\ndata: {"));
  EXPECT_THAT(responder->stream, ::testing::EndsWith("}\n\n"));
}

TEST_F(RegistryRoutesTest, AWatchGoesOnBehindTheLastEvent) {
  Watch("?service=web&after_revision=7");
  Watch("?service=web&after_revision=7", {{"last-event-id", "12"}});
  EXPECT_EQ(registry_.watch_requests[0].after_revision(), 7);
  EXPECT_EQ(registry_.watch_requests[1].after_revision(), 12);
  EXPECT_EQ(Watch("?service=web", {{"last-event-id", "x"}})->answer->status, 400);
  EXPECT_EQ(Watch("?service=web&limit=1")->answer->status, 400);
}

TEST_F(RegistryRoutesTest, AWatchEndsWithItsClient) {
  const auto responder = Watch("?service=web");
  EXPECT_EQ(registry_.watches, 1);
  std::exchange(responder->gone, nullptr)();
  EXPECT_EQ(registry_.watches, 0);
}

TEST_F(RegistryRoutesTest, AClientThatDoesNotKeepUpHoldsItsWatchBack) {
  const auto responder = Watch("?service=web");
  responder->full = true;
  EXPECT_FALSE(registry_.sinks[0]->OnResponse(Serialized(5)));
  responder->full = false;
  responder->writable();
  EXPECT_EQ(registry_.resumed, 1);
}

TEST_F(RegistryRoutesTest, WhatCannotBeReadAgainIsAnErrorOfTheWatch) {
  const auto responder = Watch("?service=web");
  EXPECT_TRUE(registry_.sinks[0]->OnResponse(std::make_shared<const std::string>("\xff")));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("event: error\ndata: {\"code\":\"INTERNAL\""));
}

TEST_F(RegistryRoutesTest, AWatchThatIsOverSaysWhy) {
  const auto responder = Watch("?service=web");
  registry_.sinks[0]->OnEnd(absl::UnavailableError("this member stops"));
  EXPECT_THAT(responder->stream, ::testing::StartsWith("event: error\ndata: {\"code\":\"UNAVAILABLE\""));
  EXPECT_TRUE(responder->ended);
  responder->gone = nullptr;
  registry_.watch_refusal = absl::ResourceExhaustedError("too many watches");
  EXPECT_EQ(Watch("?service=web")->answer->status, 429);
}

// --- The description ---

// "/discover/{name}" as the router spells it: "/discover/*".
std::string Pattern(const std::string& path) {
  return path.substr(0, path.find('{')) + (path.find('{') == std::string::npos ? "" : "*");
}

struct UnusedHistory {
  void History(const Caller&, v1::ServiceHistoryRequest, Registry::Done<v1::ServiceHistoryResponse>) {}
  void Inspect(const Caller&, v1::InspectInstanceRequest, Registry::Done<v1::InspectInstanceResponse>) {}
};

TEST_F(RegistryRoutesTest, TheDescriptionHasEveryPathAndNoOther) {
  UnusedHistory history;
  RegisterHistoryRoutes(router_, history, {worker_, worker_});
  RegisterPlainRegistry(router_, registry_, [] { return false; }, [] { return false; });
  const formats::Node description = formats::LoadYamlFile(test_paths::InSource("docs/openapi/registry.yaml"));
  std::set<std::pair<std::string, std::string>> described;
  for (const auto& path : NodeAt(description, {"paths"}).children) {
    for (const auto& method : path.children) {
      std::string name = method.key;
      for (char& c : name) c = static_cast<char>(std::toupper(c));
      described.emplace(name, Pattern(path.key));
      EXPECT_NE(method.Find("summary"), nullptr) << path.key;
      EXPECT_TRUE(NodeAt(method, {"responses", "200"}).IsMap()) << path.key;
    }
  }
  const auto routes = router_.Routes();
  EXPECT_EQ(described, (std::set<std::pair<std::string, std::string>>(routes.begin(), routes.end())));
}

TEST_F(RegistryRoutesTest, TheDescriptionsSchemasAreTheMessages) {
  const formats::Node schemas = NodeAt(
      formats::LoadYamlFile(test_paths::InSource("docs/openapi/registry.yaml")), {"components", "schemas"});
  const google::protobuf::FileDescriptor* file = cairn::v1::Instance::descriptor()->file();
  for (int i = 0; i < file->message_type_count(); ++i) {
    const google::protobuf::Descriptor* type = file->message_type(i);
    const formats::Node properties = NodeAt(schemas, {type->name(), "properties"});
    ASSERT_TRUE(properties.IsMap()) << type->name() << " is missing";
    std::set<std::string> names;
    for (const auto& property : properties.children) names.insert(property.key);
    std::set<std::string> fields;
    for (int f = 0; f < type->field_count(); ++f) fields.insert(type->field(f)->json_name());
    EXPECT_EQ(names, fields) << type->name();
  }
  for (int i = 0; i < file->enum_type_count(); ++i) {
    const google::protobuf::EnumDescriptor* type = file->enum_type(i);
    std::set<std::string> described, values;
    for (const auto& value : NodeAt(schemas, {type->name(), "enum"}).children) described.insert(value.text);
    for (int v = 0; v < type->value_count(); ++v) values.insert(type->value(v)->name());
    EXPECT_EQ(described, values) << type->name();
  }
}

TEST_F(RegistryRoutesTest, ListsInListsAreRefusedAtOnce) {
  std::string body = "{\"instances\":" + std::string(1'000'000, '[');
  for (int i = 0; i < 330'000; ++i) body += "{},";
  const auto responder = Begin(router_, "POST", "/v1/registry/register", body);
  const auto keep_running = boost::asio::make_work_guard(loop_);
  while (!responder->answer.has_value()) loop_.run_one();
  const HttpResponse refused = responder->answer.value_or(HttpResponse());
  EXPECT_EQ(refused.status, 400);
  EXPECT_THAT(refused.body, HasSubstr("nests"));
}

}  // namespace
}  // namespace cairn::server
