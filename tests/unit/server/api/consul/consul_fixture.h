// Consul's door over a registry in memory, and its clients.
#ifndef CAIRN_TESTS_UNIT_SERVER_API_CONSUL_CONSUL_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_API_CONSUL_CONSUL_FIXTURE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/api/consul/consul_door.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/api/registry/fake_registry.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {

using Json = nlohmann::json;

class NoRandom final : public Random {
 public:
  uint64_t Next() override { return 0; }
};

// Its time also moves by `step` at each look at it, as if there were work in between.
class WorkingLoop final : public Loop {
 public:
  absl::Duration step;

  absl::Duration Now() const override { return worked_ += step; }
  std::unique_ptr<Timer> After(absl::Duration delay, absl::AnyInvocable<void()> fn) override {
    return loop_.After(delay, std::move(fn));
  }
  void Post(absl::AnyInvocable<void()> fn) override { loop_.Post(std::move(fn)); }
  void Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) override {
    loop_.Offload(std::move(work), std::move(done));
  }
  void Advance(absl::Duration time) { loop_.Advance(time); }
  void RunTurn() { loop_.RunTurn(); }
  void RunUntilIdle() { loop_.RunUntilIdle(); }

 private:
  FakeLoop loop_;
  mutable absl::Duration worked_;
};

class ConsulTest : public ::testing::Test {
 protected:
  ConsulTest() { Open(""); }

  // Anew, at a member of this address.
  void Open(const std::string& address) {
    ConsulDoorOptions options;
    options.registry = &registry_;
    options.random = &random_;
    options.loop = &loop_;
    options.callers = ConsulCallers(address);
    options.self = raft::NodeId(1);
    options.name = "m1";
    options.datacenter = "dc1";
    options.members = [] {
      MemberInfo first;
      first.id = raft::NodeId(1);
      first.name = "m1";
      first.peer_urls = {"http://127.0.0.1:2380"};
      MemberInfo second = first;
      second.id = raft::NodeId(2);
      second.name = "m2";
      second.peer_urls = {"http://[::1]:2390"};
      return std::vector<MemberInfo>{first, second};
    };
    options.leader = [this] { return leader_; };
    options.leader_is_lost = [this] { return leader_is_lost_; };
    options.age = [] { return absl::ZeroDuration(); };
    options.check = [](const Caller&, const storage::Need&) { return absl::OkStatus(); };
    options.authorize = [](const Caller&, const auto&, auto done) { done(absl::OkStatus()); };
    options.allows = [](const Caller&, const storage::Need&) { return true; };
    options.visible_services = [](const Caller&) { return Visible(); };
    options.auth_table = [this]() -> const storage::AuthTable& { return auth_; };
    options.revision = [this] { return storage::Revision(registry_.revision()); };
    options.max_blocking = 2;
    router_ = HttpRouter();
    std::make_shared<ConsulDoor>(options)->AddTo(router_);
  }

  std::shared_ptr<FakeResponder> Start(const std::string& method, const std::string& target,
                                       const std::string& body = "",
                                       const std::string& peer = "10.1.1.1:4000") {
    auto responder = Begin(router_, method, target, body, peer);
    loop_.RunUntilIdle();
    return responder;
  }
  HttpResponse Call(const std::string& method, const std::string& target, const std::string& body = "",
                    const std::string& peer = "10.1.1.1:4000") {
    return Start(method, target, body, peer)->answer.value_or(HttpResponse::Text(0, "no answer"));
  }
  Json Get(const std::string& target, const std::string& peer = "10.1.1.1:4000") {
    const HttpResponse answer = Call("GET", target, "", peer);
    EXPECT_EQ(answer.status, 200) << target << ": " << answer.body;
    return Json::parse(answer.body);
  }
  void Put(const std::string& target, const std::string& body = "",
           const std::string& peer = "10.1.1.1:4000") {
    const HttpResponse answer = Call("PUT", target, body, peer);
    EXPECT_EQ(answer.status, 200) << target << ": " << answer.body;
    EXPECT_EQ(answer.body, "");
  }
  static std::string Header(const HttpResponse& response, const std::string& name) {
    for (const auto& [known, value] : response.headers) {
      if (known == name) return value;
    }
    return "";
  }

  FakeRegistry registry_;
  storage::AuthTable auth_;  // Authentication is off.
  NoRandom random_;
  WorkingLoop loop_;
  raft::NodeId leader_{1};
  bool leader_is_lost_ = false;
  HttpRouter router_;
};

inline constexpr char kWebWithTtl[] =
    R"({"name":"web","id":"web-1","port":8080,"tags":["a","b"],"check":{"ttl":"10s"}})";

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_API_CONSUL_CONSUL_FIXTURE_H_
