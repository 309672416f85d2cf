// ZooKeeper's client port.
#include "server/api/shared/protocol.h"

#include "common/crypto/secret.h"
#include "common/names/names.h"
#include "common/zookeeper/paths.h"
#include "server/api/zookeeper/four_letter_words.h"
#include "server/api/zookeeper/port_metrics.h"
#include "server/api/zookeeper/services_path.h"
#include "server/api/zookeeper/session_service.h"
#include "server/api/zookeeper/socket_link.h"
#include "server/api/zookeeper/sweeper.h"

namespace cairn::server {
namespace {

constexpr int64_t kLongestSessionMs = int64_t{24} * 3600 * 1000;

constexpr Setting kZooKeeperPort{
    .name = "listen-zookeeper-urls",
    .group = "ZooKeeper",
    .placeholder = "URLS",
    .default_value = "",
    .description =
        "Addresses for ZooKeeper's clients, as zk://HOST:PORT, or zks:// with TLS; none: not served",
    .scheme = "zk",
    .serves = "ZooKeeper's clients",
    .kept_revisions = 100'000};
constexpr Setting kMinSessionTimeout{.name = "zookeeper-min-session-timeout",
                                     .group = "ZooKeeper",
                                     .placeholder = "DURATION",
                                     .default_value = "4s",
                                     .description = "The shortest timeout that a session gets",
                                     .min = 1000,
                                     .max = kLongestSessionMs};
constexpr Setting kMaxSessionTimeout{
    .name = "zookeeper-max-session-timeout",
    .group = "ZooKeeper",
    .placeholder = "DURATION",
    .default_value = "40s",
    .description = "The longest timeout that a session gets; it wins over the shortest",
    .min = 1000,
    .max = kLongestSessionMs};
constexpr Setting kMaxFrameBytes{
    .name = "zookeeper-max-frame-bytes",
    .group = "ZooKeeper",
    .placeholder = "BYTES",
    .default_value = "1048575",
    .description = "The largest request, like jute.maxbuffer; a write must also fit --max-request-bytes",
    .min = 1024,
    .max = 64 << 20};
constexpr Setting kWatchBytes{
    .name = "zookeeper-watch-bytes",
    .group = "ZooKeeper",
    .placeholder = "BYTES",
    .default_value = "268435456",
    .description = "Memory for the watches of all connections; beyond it, the largest holder is closed",
    .min = 1024};
constexpr Setting kMaxEphemeralNodes{
    .name = "zookeeper-max-ephemeral-nodes",
    .group = "ZooKeeper",
    .placeholder = "COUNT",
    .default_value = "10000",
    .description =
        "The ephemeral nodes that one session may own; all requests wait while a session's nodes end",
    .min = 1,
    .max = 100'000};
constexpr Setting kLoginTimeout{.name = "zookeeper-login-timeout",
                                .group = "ZooKeeper",
                                .placeholder = "DURATION",
                                .default_value = "5m",
                                .description = "The time that a client has to log in, if it needs a login",
                                .min = 1000,
                                .max = kLongestSessionMs};
constexpr Setting kZooKeeperSettings[] = {kZooKeeperPort, kMinSessionTimeout, kMaxSessionTimeout,
                                          kMaxFrameBytes, kWatchBytes,        kMaxEphemeralNodes,
                                          kLoginTimeout};

constexpr Dialect kZooKeeperDialect{"zookeeper"};

int64_t WallClockMs() { return absl::ToUnixMillis(absl::Now()); }

zookeeper::HubOptions HubOptionsOf(const ApiContext& context) {
  const SettingValues& values = context.options.of_protocols;
  return {.min_session_timeout = values.Duration(kMinSessionTimeout),
          .max_session_timeout = values.Duration(kMaxSessionTimeout),
          .max_frame_bytes = static_cast<size_t>(values.Integer(kMaxFrameBytes)),
          .max_watch_bytes = static_cast<size_t>(values.Integer(kWatchBytes)),
          .max_ephemerals = static_cast<uint32_t>(values.Integer(kMaxEphemeralNodes)),
          .login_timeout = values.Duration(kLoginTimeout),
          .election_timeout = context.options.election_timeout};
}

class ZooKeeperApi final : public Api {
 public:
  ZooKeeperApi(const ApiContext& context, Listeners& listeners)
      : registry_(context.registry),
        sweeper_(context.kernel, context.member, WallClockMs),
        port_(context.options.UrlsOf(kZooKeeperPort.name).empty() ? nullptr
                                                                  : std::make_unique<Port>(context)),
        sessions_(context, listeners, port_ == nullptr ? nullptr : &port_->hub) {
    listeners.AddTcpPort(kZooKeeperPort, Rule::kZooKeeperRead,
                         [this](std::shared_ptr<wire::TcpClient> client) {
                           zookeeper::ServeClient(std::move(client), port_->hub, port_->words);
                         });
    const std::string& path = context.options.of_protocols.Text(zookeeper::kServicesPath);
    if (port_ == nullptr || path.empty()) return;
    registry_.SetOtherWatchers([this, path](std::string_view name_space, std::string_view service) {
      return name_space == kDefaultNamespace &&
             port_->hub.watches().HasPath(zookeeper::ChildOf(path, service));
    });
  }
  ~ZooKeeperApi() override { registry_.SetOtherWatchers(nullptr); }

  void AddMetrics(MetricFamilies* out) const override {
    if (port_ != nullptr) zookeeper::AddPortMetrics(port_->hub, out);
  }
  void Stop() override {
    if (port_ != nullptr) port_->hub.CloseAll();
  }

 private:
  struct Port {
    explicit Port(const ApiContext& context)
        : hub(HubOptionsOf(context),
              {.kernel = context.kernel,
               .member = context.member,
               .log = context.log,
               .users = context.users,
               .unix_ms = WallClockMs,
               .random_bytes =
                   [](size_t count) { return std::string(Secret::RandomBytes(count).Reveal()); }}),
          words(hub, context.options.UrlsOf(kZooKeeperPort.name), context.options.data_dir) {}

    zookeeper::Hub hub;
    zookeeper::FourLetterWords words;
  };

  Registry& registry_;
  // A leader without the port must also sweep the nodes that clients create through other members.
  zookeeper::Sweeper sweeper_;
  const std::unique_ptr<Port> port_;  // null while the port is off
  zookeeper::SessionService sessions_;
};

std::unique_ptr<Api> StartZooKeeper(const ApiContext& context, Listeners& listeners) {
  return std::make_unique<ZooKeeperApi>(context, listeners);
}

}  // namespace

extern const Protocol kZooKeeperProtocol{
    .settings = kZooKeeperSettings, .dialect = &kZooKeeperDialect, .start = StartZooKeeper};

}  // namespace cairn::server
