// The C++ client's balancer with a real cluster and real servers: requests find somebody who answers, whoever
// dies.
#include "client/balancer.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/registry_client.h"
#include "client/service_resolver.h"
#include "client/service_snapshot.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/cluster.h"
#include "tests/harness/paths.h"

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using Shares = std::map<std::string, int>;

sockaddr_in Loopback(uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// A server that accepts connections, which is all that is asked of it. Destroyed: connections are refused.
class Server {
 public:
  Server() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = Loopback(0);
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    EXPECT_EQ(listen(fd_, 1024), 0);
    socklen_t size = sizeof(address);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size);
    port_ = ntohs(address.sin_port);
  }
  Server(const Server&) = delete;
  ~Server() { close(fd_); }

  uint16_t port() const { return port_; }

 private:
  int fd_;
  uint16_t port_ = 0;
};

absl::Status Ask(const std::string& target) {
  const auto port = static_cast<uint16_t>(std::stoi(target.substr(target.rfind(':') + 1)));
  const sockaddr_in address = Loopback(port);
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool connected = connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  close(fd);
  return connected ? absl::OkStatus() : absl::UnavailableError(absl::StrCat(target, " refuses"));
}

class BalancerOnAClusterTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cairn::testing::ClusterOptions options;
    options.program = test_paths::ServerUnderTest();
    auto cluster = cairn::testing::Cluster::Start(options);
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
    RegistryClient registry(*NewClient());
    for (int i = 0; i < 3; ++i) {
      servers_.push_back(std::make_unique<Server>());
      v1::Instance instance;
      instance.set_service("shop");
      instance.set_id(absl::StrCat("s", i));
      instance.set_address("127.0.0.1");
      instance.add_ports()->set_number(servers_.back()->port());
      ASSERT_TRUE(registry.Register(instance).ok());
    }
  }
  void TearDown() override { std::filesystem::remove(file_); }

  // A program that begins to use the service: what it knows, it knows from the cluster or its file.
  struct Program {
    std::unique_ptr<Client> client;
    std::unique_ptr<ServiceResolver> resolver;
    std::unique_ptr<Balancer> balancer;
  };
  Client* NewClient() {
    auto client = Client::Create({.endpoints = cluster_->endpoints(),
                                  .timeout = absl::Seconds(20),
                                  .starts_with_first_endpoint = true});
    EXPECT_TRUE(client.ok()) << client.status();
    clients_.push_back(*std::move(client));
    return clients_.back().get();
  }
  std::unique_ptr<Program> Begin(absl::Duration patience) {
    auto program = std::make_unique<Program>();
    auto client = Client::Create({.endpoints = cluster_->endpoints(),
                                  .timeout = absl::Seconds(20),
                                  .starts_with_first_endpoint = true});
    EXPECT_TRUE(client.ok()) << client.status();
    program->client = *std::move(client);
    auto resolver = ServiceResolver::Start(*program->client, {.service = "shop", .snapshot_file = file_});
    EXPECT_TRUE(resolver.ok()) << resolver.status();
    program->resolver = *std::move(resolver);
    const absl::Status ready = program->resolver->WaitUntilReady(patience);
    EXPECT_TRUE(ready.ok()) << ready;
    BalancerOptions options;
    options.picker.policy = balance::Policy::kRoundRobin;
    options.outliers.consecutive_failures = 3;
    options.outliers.interval = absl::Hours(1);  // nobody comes back within the test
    options.outliers.base_ejection = absl::Hours(1);
    program->balancer = std::make_unique<Balancer>(*program->resolver, options);
    return program;
  }
  // How many requests each instance answered; each has to find one that does.
  static Shares Request(Balancer& balancer, int times) {
    Shares answered;
    for (int i = 0; i < times; ++i) {
      std::string by;
      const absl::Status status =
          balancer.Call({}, [&](const v1::Instance& instance, const std::string& target) {
            by = instance.id();
            return Ask(target);
          });
      EXPECT_TRUE(status.ok()) << status;
      ++answered[by];
    }
    return answered;
  }
  template <typename Condition>
  static void Await(const Condition& condition, const char* what) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (!condition() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    EXPECT_TRUE(condition()) << what;
  }

  std::unique_ptr<cairn::testing::Cluster> cluster_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Server>> servers_;
  const std::string file_ = ::testing::TempDir() + "/balancer_on_a_cluster." + std::to_string(getpid());
};

TEST_F(BalancerOnAClusterTest, RequestsFindAnAnswerWhoeverDies) {
  const auto program = Begin(absl::Seconds(30));
  Balancer& balancer = *program->balancer;
  EXPECT_EQ(Request(balancer, 30), (Shares{{"s0", 10}, {"s1", 10}, {"s2", 10}}));

  // A server that is gone while the registry still lists it: requests go elsewhere, then past it at once.
  servers_[1].reset();
  Shares answered = Request(balancer, 30);
  EXPECT_EQ(answered["s0"] + answered["s2"], 30);
  EXPECT_THAT(balancer.Ejected(), ElementsAre("s1"));
  int attempts = 0;
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(balancer
                    .Call({},
                          [&](const v1::Instance& instance, const std::string& target) {
                            ++attempts;
                            EXPECT_NE(instance.id(), "s1");
                            return Ask(target);
                          })
                    .ok());
  }
  EXPECT_EQ(attempts, 20) << "nobody tries who has been ejected";

  // A member dies: changes are still followed, at another.
  cluster_->Kill(0);
  v1::DeregisterRequest gone;
  gone.add_instances()->set_service("shop");
  gone.mutable_instances(0)->set_id("s2");
  ASSERT_TRUE(RegistryClient(*NewClient()).Deregister(gone).ok());
  Await([&] { return program->resolver->state()->instances.size() == 2; }, "the change is seen");
  EXPECT_EQ(Request(balancer, 10), (Shares{{"s0", 10}}));

  // All members die: what is known goes on.
  v1::DiscoverRequest what;
  what.set_service("shop");
  Await(
      [&] {
        const auto snapshot = ReadServiceSnapshot(file_, what);
        return snapshot.ok() && snapshot->instances.size() == 2;
      },
      "the snapshot has the change");
  cluster_->Kill(1);
  cluster_->Kill(2);
  EXPECT_EQ(Request(balancer, 10), (Shares{{"s0", 10}}));
  Await([&] { return program->resolver->age() > absl::ZeroDuration(); }, "the age grows");
}

TEST_F(BalancerOnAClusterTest, AProgramThatStartsWithoutAClusterGoesOnFromItsFile) {
  Begin(absl::Seconds(30));  // and ends; the file stays
  for (size_t member = 0; member < 3; ++member) cluster_->Kill(member);
  servers_[2].reset();
  const auto program = Begin(absl::Milliseconds(100));
  EXPECT_EQ(program->resolver->state()->source, ServiceState::Source::kSnapshot);
  const Shares answered = Request(*program->balancer, 30);
  EXPECT_EQ(answered.size(), 2u);
  EXPECT_THAT(program->balancer->Ejected(), ElementsAre("s2"));
}

}  // namespace
}  // namespace cairn::client
