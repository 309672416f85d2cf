// What the tests of the configuration's service share: one member with a store of its own, clients that watch
// it, and short ways to ask it.
#ifndef CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_CONFIG_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_CONFIG_FIXTURE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/services/config/service/config_service.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {

using Known = std::map<std::string, std::string>;

inline constexpr char kShop[] = "acme/prod/shop";
inline constexpr char kBase[] = "acme/prod/base";

class NoQueries final : public MemberQueries {
 public:
  void SetHandler(QueryKind kind, Handler handler) override { handlers[kind] = std::move(handler); }
  void Ask(raft::NodeId member, QueryKind kind, std::string, absl::Duration, Done done) override {
    asked.push_back(member.value());
    if (answers.contains(kind)) return done(answers.at(kind));
    done(absl::UnavailableError("nobody is there"));
  }

  std::map<QueryKind, Handler> handlers;     // of the member itself
  std::map<QueryKind, std::string> answers;  // of the others
  std::vector<uint64_t> asked;
};

// A client that applies what it is sent when it is complete, and not before.
class Client final : public TableWatchSink {
 public:
  bool OnResponse(std::shared_ptr<const std::string> bytes) override {
    last = bytes;
    cairn::v1::WatchConfigResponse response;
    EXPECT_TRUE(response.ParseFromString(*bytes));
    EXPECT_LT(bytes->size(), size_t{3} << 20);
    if (response.full_state() && !under_way_) next_.clear();
    under_way_ = !response.complete();
    for (const cairn::v1::ConfigItem& item : response.items()) {
      next_[item.key()] = item.value();
      ++items;
    }
    for (const std::string& key : response.removed()) next_.erase(key);
    if (response.reset() && response.complete()) ++resets;
    if (!response.complete()) return takes;
    EXPECT_GE(response.header().revision(), revision) << "a revision went back";
    revision = response.header().revision();
    if (!response.version().empty()) {
      version = response.version();
      release = response.release();
      seen.push_back(next_);
    }
    known = next_;
    return takes;
  }
  void OnEnd(absl::Status why) override { end = std::move(why); }

  bool takes = true;
  Known known;
  std::vector<Known> seen;
  std::string version;
  uint64_t release = 0;
  int64_t revision = 0;
  int items = 0;
  int resets = 0;
  std::shared_ptr<const std::string> last;
  std::optional<absl::Status> end;
  std::unique_ptr<TableWatch> watch;

 private:
  Known next_;
  bool under_way_ = false;
};

inline cairn::v1::ConfigEdit Set(const Known& items,
                                 cairn::v1::ConfigFormat format = cairn::v1::CONFIG_FORMAT_TEXT) {
  cairn::v1::ConfigEdit edit;
  for (const auto& [key, value] : items) {
    cairn::v1::ConfigItem* item = edit.add_set();
    item->set_key(key);
    item->set_value(value);
    item->set_format(format);
  }
  return edit;
}

inline cairn::v1::ConfigEdit WithParents(cairn::v1::ConfigEdit edit,
                                         const std::vector<std::pair<std::string, uint64_t>>& parents) {
  for (const auto& [name, release] : parents) {
    cairn::v1::ConfigParent* parent = edit.mutable_parents()->add_parents();
    parent->set_namespace_(name);
    parent->set_release(release);
  }
  return edit;
}

inline cairn::v1::RolloutPlan ByLabel(const std::vector<std::string>& canaries) {
  cairn::v1::RolloutPlan plan;
  for (const std::string& canary : canaries) {
    (*plan.add_steps()->add_selectors()->mutable_labels())["canary"] = canary;
  }
  return plan;
}

inline cairn::v1::RolloutPlan AllowingRejections(cairn::v1::RolloutPlan plan) {
  plan.mutable_guard()->set_max_rejected_percent(100);
  return plan;
}

class ConfigServiceTest : public testing::Test {
 protected:
  explicit ConfigServiceTest(const storage::StoreOptions& options = {}) : kernel_(options) { Open(); }
  void Open() {
    service_.reset();
    ConfigOptions options;
    options.secret_keys = &secret_keys_;
    options.wall_clock_ms = [this] { return wall_clock_ms_; };
    options.find_instance = [this](const WatchedService&, std::string_view id) {
      const auto found = instances_.find(std::string(id));
      return found == instances_.end() ? std::nullopt : std::optional(found->second);
    };
    // An instance's id is its address, optionally with a colon and a port.
    options.visit_instances = [this](const WatchedService&, const InstanceVisitor& visit) {
      for (const auto& [id, health] : instances_) visit(id, id.substr(0, id.find(':')), health);
    };
    options.ask_metric = ask_metric_;
    options.on_deleted = [this](const ConfigDeleted& deleted) {
      deleted_by_.push_back(absl::StrCat(deleted.author, " ", deleted.name_space, "@", deleted.release));
    };
    service_ = std::make_unique<ConfigService>(kernel_, queries_, options);
    kernel_.Settle();
  }

  // Lets `change` turn each publication into what an earlier release would have proposed. Null ends that.
  void PublishAsEarlierRelease(void (*change)(internal::ConfigPublication&)) {
    kernel_.set_rewrite([change](internal::Command& command) {
      internal::ConfigCommand config;
      if (change == nullptr || !config.ParseFromString(command.config()) || !config.has_publish()) return;
      change(*config.mutable_publish());
      command.set_config(config.SerializeAsString());
    });
  }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(void (Config::*method)(const Caller&, Request, Config::Done<Response>),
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

  static cairn::v1::PublishRequest Publication(const std::string& name, const cairn::v1::ConfigEdit& edit) {
    cairn::v1::PublishRequest request;
    request.set_namespace_(name);
    *request.mutable_edit() = edit;
    request.set_author("ann");
    return request;
  }
  absl::StatusOr<cairn::v1::PublishResponse> Publish(const cairn::v1::ConfigEdit& edit,
                                                     const std::string& name = kShop) {
    return Call(&Config::Publish, Publication(name, edit));
  }
  void MustPublish(const cairn::v1::ConfigEdit& edit, const std::string& name = kShop) {
    const auto response = Publish(edit, name);
    ASSERT_TRUE(response.ok()) << response.status();
  }
  absl::StatusOr<cairn::v1::PublishResponse> Rollback(uint64_t to, bool force = false) {
    cairn::v1::RollbackRequest request;
    request.set_namespace_(kShop);
    request.set_to(to);
    request.set_force(force);
    request.set_restore_secrets(true);
    return Call(&Config::Rollback, request);
  }
  cairn::v1::PublishResponse StartRollout(const cairn::v1::ConfigEdit& edit,
                                          const cairn::v1::RolloutPlan& plan,
                                          const std::string& name = kShop) {
    cairn::v1::PublishRequest request = Publication(name, edit);
    *request.mutable_rollout() = plan;
    const auto response = Call(&Config::Publish, request);
    EXPECT_TRUE(response.ok()) << response.status();
    return response.ok() ? *response : cairn::v1::PublishResponse();
  }
  absl::StatusOr<cairn::v1::DeleteConfigResponse> Delete(const std::string& name = kShop) {
    cairn::v1::DeleteConfigRequest request;
    request.set_namespace_(name);
    request.set_author("ann");
    request.set_despite_clients(true);
    return Call(&Config::Delete, request);
  }
  absl::StatusOr<cairn::v1::GetRolloutResponse> Promote(bool complete = false) {
    cairn::v1::PromoteRolloutRequest request;
    request.set_namespace_(kShop);
    request.set_complete(complete);
    request.set_author("paul");
    return Call(&Config::PromoteRollout, request);
  }
  absl::StatusOr<cairn::v1::GetRolloutResponse> Abort() {
    cairn::v1::AbortRolloutRequest request;
    request.set_namespace_(kShop);
    request.set_author("abe");
    return Call(&Config::AbortRollout, request);
  }
  cairn::v1::Rollout Rollout(const std::string& name = kShop) {
    cairn::v1::GetRolloutRequest request;
    request.set_namespace_(name);
    const auto response = Call(&Config::GetRollout, request);
    EXPECT_TRUE(response.ok()) << response.status();
    return response.ok() ? response->rollout() : cairn::v1::Rollout();
  }

  static cairn::v1::ConfigClientIdentity Identity(const std::string& id, const std::string& canary = {}) {
    cairn::v1::ConfigClientIdentity client;
    client.set_id(id);
    if (!canary.empty()) (*client.mutable_labels())["canary"] = canary;
    return client;
  }
  absl::StatusOr<cairn::v1::GetConfigResponse> Get(const cairn::v1::ConfigClientIdentity& client = {},
                                                   const std::string& name = kShop,
                                                   std::string peer = "10.1.2.3:4000") {
    cairn::v1::GetConfigRequest request;
    request.set_namespace_(name);
    *request.mutable_client() = client;
    std::optional<absl::StatusOr<cairn::v1::GetConfigResponse>> answer;
    service_->Get(Caller::Anonymous(), request, std::move(peer),
                  [&](auto response) { answer = std::move(response); });
    kernel_.Settle();
    return *std::move(answer);
  }
  // As "key" → "value", or "value from namespace".
  Known Effective(const cairn::v1::ConfigClientIdentity& client = {}, const std::string& name = kShop,
                  const std::string& peer = "10.1.2.3:4000") {
    const auto response = Get(client, name, peer);
    EXPECT_TRUE(response.ok()) << response.status();
    Known known;
    if (!response.ok()) return known;
    for (const cairn::v1::ConfigItem& item : response->items()) {
      known[item.key()] = item.value() + (item.from().empty() ? "" : " from " + item.from());
    }
    return known;
  }

  void Watch(Client& client, cairn::v1::WatchConfigRequest request) {
    if (request.namespace_().empty()) request.set_namespace_(kShop);
    auto watch = service_->Watch(Caller::Anonymous(), std::move(request), "10.1.2.3:4000", &client);
    ASSERT_TRUE(watch.ok()) << watch.status();
    client.watch = *std::move(watch);
    kernel_.Settle();
  }
  void Watch(Client& client, const cairn::v1::ConfigClientIdentity& identity = {}) {
    cairn::v1::WatchConfigRequest request;
    *request.mutable_client() = identity;
    Watch(client, request);
  }
  bool Report(const std::string& id, const std::string& version, bool rejected = false) {
    cairn::v1::ReportConfigRequest request;
    request.set_namespace_(kShop);
    request.set_client_id(id);
    request.set_version(version);
    request.set_rejected(rejected);
    request.set_reason("port taken");
    const auto response = Call(&Config::Report, request);
    EXPECT_TRUE(response.ok()) << response.status();
    return response.ok() && response->counted();
  }
  void Pass(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Milliseconds(500)) {
      kernel_.fake_loop().Advance(absl::Milliseconds(500));
      kernel_.Settle();
    }
  }

  LocalKernel kernel_;
  NoQueries queries_;
  AskMetric ask_metric_;
  SecretKeysInUse secret_keys_;
  int64_t wall_clock_ms_ = 1'700'000'000'000;
  std::map<std::string, InstanceHealth> instances_;  // by id
  std::vector<std::string> deleted_by_;
  std::unique_ptr<ConfigService> service_;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_CONFIG_FIXTURE_H_
