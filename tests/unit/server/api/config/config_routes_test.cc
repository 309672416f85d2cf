#include "server/api/config/config_routes.h"

#include <cctype>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "google/protobuf/descriptor.h"
#include "nlohmann/json.hpp"
#include "tests/harness/paths.h"
#include "tests/unit/common/formats/yaml_file.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/api/config/fake_config.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Json = nlohmann::json;

class ConfigRoutesTest : public ::testing::Test {
 protected:
  ConfigRoutesTest() { RegisterConfigRoutes(router_, config_, 1 << 20, {worker_, worker_}, {&clock_}); }

  void Call(const std::string& method, const std::string& target, const std::string& body = "") {
    const HttpResponse answer = Ask(router_, method, "/v1/config/" + target, body);
    EXPECT_EQ(answer.status, 200) << answer.body;
    EXPECT_EQ(answer.content_type, "application/json");
    EXPECT_TRUE(Json::parse(answer.body).is_object());
  }
  std::shared_ptr<FakeResponder> Watch(const std::string& query,
                                       std::vector<std::pair<std::string, std::string>> headers = {}) {
    return Begin(router_, "GET", "/v1/config/watch" + query, "", "10.0.0.9:1", std::move(headers));
  }
  static std::shared_ptr<const std::string> Serialized(int64_t revision, bool full, bool complete,
                                                       bool item) {
    cairn::v1::WatchConfigResponse response;
    response.mutable_header()->set_revision(revision);
    response.set_full_state(full);
    response.set_complete(complete);
    if (complete && (full || item)) response.set_version("v" + std::to_string(revision));
    if (item) response.add_items()->set_key("a");
    return std::make_shared<const std::string>(response.SerializeAsString());
  }

  FakeConfig config_;
  boost::asio::io_context loop_;
  rpc::RequestWorker worker_{loop_};
  FakeLoop clock_;
  HttpRouter router_{HttpRouter::Errors::kJson};
};

TEST_F(ConfigRoutesTest, EveryCallHasAPostWithItsMessage) {
  const std::vector<std::pair<std::string, std::string>> calls = {
      {"get", "GetConfigRequest"},
      {"list", "ListConfigsRequest"},
      {"describe", "DescribeConfigRequest"},
      {"history", "HistoryRequest"},
      {"release", "GetReleaseRequest"},
      {"items", "ListConfigItemsRequest"},
      {"diff", "DiffReleasesRequest"},
      {"draft", "GetDraftRequest"},
      {"rollout", "GetRolloutRequest"},
      {"clients", "ListConfigClientsRequest"},
      {"plan-import", "PlanImportRequest"},
      {"export", "ExportConfigRequest"},
      {"check-item", "CheckItemRequest"},
      {"edit-draft", "EditDraftRequest"},
      {"rebase-draft", "RebaseDraftRequest"},
      {"reject-draft", "RejectDraftRequest"},
      {"discard-draft", "DiscardDraftRequest"},
      {"publish", "PublishRequest"},
      {"rollback", "RollbackRequest"},
      {"set-retention", "SetRetentionRequest"},
      {"delete", "DeleteConfigRequest"},
      {"promote-rollout", "PromoteRolloutRequest"},
      {"pause-rollout", "PauseRolloutRequest"},
      {"abort-rollout", "AbortRolloutRequest"},
      {"report", "ReportConfigRequest"},
      {"protect", "ProtectRequest"},
      {"unprotect", "UnprotectRequest"},
      {"protections", "ListProtectionsRequest"},
      {"waiting-drafts", "ListWaitingDraftsRequest"},
      {"record-folder", "RecordFolderRequest"},
      {"folder", "GetFolderRequest"},
  };
  for (const auto& [name, message] : calls) {
    config_.asked.clear();
    Call("POST", name, "{}");
    EXPECT_THAT(config_.asked, ElementsAre(StartsWith(message + ":"))) << name;
  }
  // None is left out but the watch.
  EXPECT_EQ(static_cast<int>(calls.size()) + 1, google::protobuf::DescriptorPool::generated_pool()
                                                    ->FindServiceByName("cairn.v1.Config")
                                                    ->method_count());
}

TEST_F(ConfigRoutesTest, AMessageIsTakenAsItIs) {
  Call("POST", "publish",
       R"({"namespace":"a/b/c","base":"0","comment":"first",
           "edit":{"set":[{"key":"k","value":"v","format":"CONFIG_FORMAT_TEXT"}]}})");
  EXPECT_THAT(config_.asked.back(), HasSubstr(R"(set { key: "k" value: "v" format: CONFIG_FORMAT_TEXT })"));
  EXPECT_THAT(config_.asked.back(), HasSubstr("base: 0"));
}

TEST_F(ConfigRoutesTest, ReadsCanBeAskedByAQuery) {
  Call("GET", "get?namespace=a/b/c&keys=x&keys=y&id=me&zone=z1&labels=team:shop&stale");
  EXPECT_EQ(config_.asked.back(),
            R"(GetConfigRequest: namespace: "a/b/c" client { id: "me" labels { key: "team" value: "shop" } )"
            R"(zone: "z1" } keys: "x" keys: "y" read { stale: true })");
  EXPECT_EQ(config_.peer, "127.0.0.1:40000");
  Call("GET", "history?namespace=a/b/c&limit=5&before=9");
  EXPECT_EQ(Ask(router_, "GET", "/v1/config/publish?namespace=a/b/c").status, 405);
}

TEST_F(ConfigRoutesTest, WhatTheMessageDoesNotHaveIsRefused) {
  for (const std::string target :
       {"get?colour=red", "get?namespace=a&namespace=b", "get?client=x", "history?limit=x"}) {
    const HttpResponse refused = Ask(router_, "GET", "/v1/config/" + target);
    EXPECT_EQ(refused.status, 400) << target;
    EXPECT_THAT(refused.body, HasSubstr("docs/openapi/config.yaml"));
  }
  for (const std::string body : {"", "x", "[]", R"({"colour":1})", R"({"edit":{"set":5}})"}) {
    EXPECT_EQ(Ask(router_, "POST", "/v1/config/publish", body).status, 400) << body;
  }
  EXPECT_EQ(Ask(router_, "POST", "/v1/config/get?namespace=a", "{}").status, 400);
}

TEST_F(ConfigRoutesTest, ErrorsAreShownWithTheirCode) {
  config_.error = absl::AbortedError("release 8 was published meanwhile");
  const HttpResponse refused = Ask(router_, "POST", "/v1/config/publish", "{}");
  EXPECT_EQ(refused.status, 409);
  EXPECT_THAT(refused.body, HasSubstr(R"("code":"ABORTED","message":"release 8 was published meanwhile")"));
}

// --- Events ---

TEST_F(ConfigRoutesTest, AWatchIsAStreamOfEventsWithIdsWhereItIsComplete) {
  const auto responder = Watch("?namespace=a/b/c&id=me&labels=x:y");
  ASSERT_TRUE(responder->streaming);
  EXPECT_EQ(responder->answer->content_type, "text/event-stream");
  EXPECT_EQ(config_.watch_requests[0].client().labels().at("x"), "y");
  EXPECT_EQ(config_.peer, "10.0.0.9:1");
  TableWatchSink& sink = *config_.sinks[0];
  const auto sent = [&](int64_t revision, bool full, bool complete, bool item) {
    responder->stream.clear();
    EXPECT_TRUE(sink.OnResponse(Serialized(revision, full, complete, item)));
    EXPECT_THAT(responder->stream, EndsWith("}\n\n"));
    return responder->stream;
  };
  EXPECT_THAT(sent(5, true, false, true), StartsWith("event: state\ndata: {"));
  EXPECT_THAT(sent(5, true, true, true), StartsWith("id: 5/v5\nevent: state\ndata: {"));
  EXPECT_THAT(sent(6, false, false, true), StartsWith("event: changes\ndata: {"));
  EXPECT_THAT(sent(6, false, true, true), StartsWith("id: 6/v6\nevent: changes\ndata: {"));
  EXPECT_THAT(sent(9, false, true, false), StartsWith("event: progress\ndata: {"))
      << "who resumes does so behind the last change";
}

TEST_F(ConfigRoutesTest, WhatIsSentBeforeTheStreamBeginsIsNotLost) {
  config_.at_once = Serialized(5, true, true, true);
  EXPECT_THAT(Watch("?namespace=a/b/c")->stream, StartsWith("id: 5/v5\nevent: state\n"));
}

TEST_F(ConfigRoutesTest, AWatchGoesOnBehindTheLastEvent) {
  Watch("?namespace=a/b/c&after_version=old", {{"last-event-id", "12/v/12"}});
  EXPECT_EQ(config_.watch_requests[0].after_revision(), 12);
  EXPECT_EQ(config_.watch_requests[0].after_version(), "v/12");
  for (const char* id : {"12", "x/v", "-1/v"}) {
    EXPECT_EQ(Watch("?namespace=a/b/c", {{"last-event-id", id}})->answer->status, 400) << id;
  }
}

TEST_F(ConfigRoutesTest, AWatchEndsWithItsClientAndIsHeldBackByIt) {
  const auto responder = Watch("?namespace=a/b/c");
  responder->full = true;
  EXPECT_FALSE(config_.sinks[0]->OnResponse(Serialized(5, true, true, true)));
  responder->full = false;
  responder->writable();
  EXPECT_EQ(config_.resumed, 1);
  EXPECT_EQ(config_.watches, 1);
  std::exchange(responder->gone, nullptr)();
  EXPECT_EQ(config_.watches, 0);
}

TEST_F(ConfigRoutesTest, OnlyAClientThatAsksForPingsAndHasReportedMustAnswerThem) {
  const auto asking = Watch("?namespace=a/b/c&pings=true"), starting = Watch("?namespace=a/b/c&pings=true");
  const auto plain = Watch("?namespace=a/b/c");
  const auto answers_after = [this](int seconds) {
    clock_.Advance(absl::Seconds(seconds));
    EXPECT_TRUE(config_.sinks[1]->CheckPeer() && config_.sinks[2]->CheckPeer());
    return config_.sinks[0]->CheckPeer();
  };
  config_.sinks[2]->OnReport();
  for (int round = 0; round < 3; ++round) {
    config_.sinks[0]->OnReport();
    asking->stream.clear();
    EXPECT_TRUE(answers_after(9));
    EXPECT_EQ(asking->stream, "");
    EXPECT_TRUE(answers_after(1));
    EXPECT_EQ(asking->stream, "event: ping\ndata: {}\n\n");
    EXPECT_FALSE(answers_after(19));
    EXPECT_FALSE(asking->ended);
  }
  clock_.Advance(absl::Seconds(1));
  EXPECT_TRUE(asking->ended);
  EXPECT_EQ(config_.watches, 2);
  EXPECT_EQ(starting->stream + plain->stream, "");
}

TEST_F(ConfigRoutesTest, AWatchThatIsOverSaysWhy) {
  const auto responder = Watch("?namespace=a/b/c");
  config_.sinks[0]->OnEnd(absl::UnavailableError("this member stops"));
  EXPECT_THAT(responder->stream, StartsWith("event: error\ndata: {\"code\":\"UNAVAILABLE\""));
  EXPECT_TRUE(responder->ended);
  responder->gone = nullptr;
  config_.error = absl::ResourceExhaustedError("too many watches");
  EXPECT_EQ(Watch("?namespace=a/b/c")->answer->status, 429);
}

TEST_F(ConfigRoutesTest, WhatCannotBeReadAgainIsAnErrorOfTheWatch) {
  const auto responder = Watch("?namespace=a/b/c");
  EXPECT_TRUE(config_.sinks[0]->OnResponse(std::make_shared<const std::string>("\xff")));
  EXPECT_THAT(responder->stream, StartsWith("event: error\ndata: {\"code\":\"INTERNAL\""));
}

// --- The description ---

TEST_F(ConfigRoutesTest, TheDescriptionHasEveryPathAndNoOther) {
  const formats::Node description = formats::LoadYamlFile(test_paths::InSource("docs/openapi/config.yaml"));
  std::set<std::pair<std::string, std::string>> described;
  for (const auto& path : NodeAt(description, {"paths"}).children) {
    for (const auto& method : path.children) {
      std::string name = method.key;
      for (char& c : name) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
      described.emplace(name, path.key);
      EXPECT_NE(method.Find("summary"), nullptr) << path.key;
      EXPECT_TRUE(NodeAt(method, {"responses", "200"}).IsMap()) << path.key;
    }
  }
  const auto routes = router_.Routes();
  EXPECT_EQ(described, (std::set<std::pair<std::string, std::string>>(routes.begin(), routes.end())));
}

TEST_F(ConfigRoutesTest, TheDescriptionsSchemasAreTheMessages) {
  const formats::Node schemas = NodeAt(
      formats::LoadYamlFile(test_paths::InSource("docs/openapi/config.yaml")), {"components", "schemas"});
  const google::protobuf::FileDescriptor* file = cairn::v1::ConfigItem::descriptor()->file();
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
    std::set<std::string> described;
    for (const auto& value : NodeAt(schemas, {file->enum_type(i)->name(), "enum"}).children)
      described.insert(value.text);
    std::set<std::string> names;
    for (int v = 0; v < file->enum_type(i)->value_count(); ++v)
      names.insert(file->enum_type(i)->value(v)->name());
    EXPECT_EQ(described, names);
  }
}

}  // namespace
}  // namespace cairn::server
