// cairn-load: puts a known load on a cluster that speaks the etcd v3 API and prints what it measured as JSON.
// Exit code 0 only if every operation succeeded.
#include <sys/resource.h>

#include <csignal>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <utility>

#include "CLI/CLI.hpp"
#include "benchmarks/load/tcp.h"
#include "benchmarks/load/workload.h"

namespace {

absl::Status SetCredentials(const std::string& cacert, const std::string& cert, const std::string& key,
                            cairn::load::Options* options) {
  if (!cacert.empty()) {
    auto tls = cairn::load::MakeTlsContext(cacert, cert, key);
    if (!tls.ok()) return tls.status();
    options->credentials.tls = *std::move(tls);
  }
  if (options->user.empty() || options->workload == "enable-auth") return absl::OkStatus();
  auto token = cairn::load::LogIn(*options);
  if (token.ok()) options->credentials.token = *token;
  return token.status();
}

}  // namespace

int main(int argc, char** argv) {
  using namespace cairn::load;
  using Run = std::function<absl::Status(const Options&, Meter&)>;
  const std::map<std::string, Run> workloads = {
      {"put", RunCalls},
      {"get-serializable", RunCalls},
      {"get-linearizable", RunCalls},
      {"txn", RunCalls},
      {"lease-grant", RunCalls},
      {"fill", RunCalls},
      {"count", RunCalls},
      {"page", RunCalls},
      {"range", RunCalls},
      {"list", RunCalls},
      {"keep-alive", RunKeepAlive},
      {"watch", RunWatch},
      {"failover", RunFailover},
      {"first-get", RunFirstGet},
      {"status", RunStatus},
      {"paced", RunPaced},
      {"compact", RunCompact},
      {"defragment", RunDefragment},
      {"snapshot", RunSnapshot},
      {"member-add", RunMemberAdd},
      {"has-all", RunHasAll},
      {"registry-register", RunRegistryCalls},
      {"registry-heartbeat", RunRegistryCalls},
      {"registry-discover", RunRegistryCalls},
      {"registry-discover-stale", RunRegistryCalls},
      {"fleet-cairn", RunFleet},
      {"fleet-etcd", RunFleet},
      {"config-get", RunConfigGet},
      {"config-publish", RunConfigPublish},
      {"config-edit", RunConfigEdit},
      {"config-watch", RunConfigWatch},
      {"dns-srv", RunDnsSrv},
      {"xds-change", RunXdsChange},
      {"zookeeper-fill", RunZooKeeperFill},
      {"zookeeper-create", RunZooKeeperNodes},
      {"zookeeper-set", RunZooKeeperNodes},
      {"zookeeper-get", RunZooKeeperNodes},
      {"zookeeper-lock", RunZooKeeperLock},
      {"zookeeper-children", RunZooKeeperChildren},
      {"zookeeper-failover", RunZooKeeperFailover},
      {"enable-auth", RunEnableAuth},
      {"login", RunLogin},
      {"login-wrong", RunLogin},
      {"connect", RunConnect},
      {"hold", RunHold},
      {"reconnect", RunReconnect},
  };
  Options options;
  CLI::App app("Puts a load on a cluster that speaks the etcd v3 API.");
  app.add_option("workload", options.workload, "What to do")->required()->check(CLI::IsMember(workloads));
  app.add_option("--endpoints", options.endpoints, "Addresses, as 127.0.0.1:2379")
      ->required()
      ->delimiter(',');
  app.add_option("--pids", options.pids, "The members' processes, for their CPU time")->delimiter(',');
  app.option_defaults()->always_capture_default();  // --help shows them from here on
  app.add_option("--connections", options.connections, "Spread over the endpoints in turn")
      ->check(CLI::PositiveNumber);
  app.add_option("--outstanding", options.outstanding, "Calls under way at any time, over all connections");
  app.add_option("--streams", options.streams, "watch, xds-change: spread over the connections in turn");
  app.add_option("--watchers", options.watchers, "watch: spread over the streams in turn");
  app.add_option("--rate", options.rate,
                 "watch, paced: puts a second; watch: 0 = full speed, -1 = none: only hold the watches; "
                 "login: logins a second");
  app.add_option("--warmup", options.warmup_s, "Seconds before measuring");
  app.add_option("--seconds", options.seconds, "Seconds of measuring");
  app.add_option("--operations", options.operations, "So many operations instead of --seconds; 0: by time");
  app.add_option("--keys", options.keys, "Number of keys");
  app.add_option("--key-bytes", options.key_bytes, "Length of a key");
  app.add_option("--value-bytes", options.value_bytes, "Length of a value")->check(CLI::Range(32, 1 << 20));
  app.add_option("--batch", options.batch,
                 "registry-register, registry-heartbeat: instances in one call; "
                 "zookeeper-fill: creates in one multi")
      ->check(CLI::PositiveNumber);
  app.add_option("--ttl", options.ttl_s, "fleet: of the instances, in seconds")->check(CLI::Range(2, 86'400));
  app.add_flag("--impatient", options.is_impatient,
               "fleet: a host closes its connection after every failure");
  app.add_option(
         "--page-ports", options.page_ports,
         "fleet: each zone's port for HTTP checks, which replace the heartbeats and fail within --ttl")
      ->delimiter(',');
  app.add_option("--seed", options.seed, "Of the random keys");
  app.add_option("--kill-pid", options.kill_pid,
                 "failover, reconnect, zookeeper-failover: the process to kill");
  app.add_option("--freezes", options.freezes,
                 "failover: true stops that process instead, like a lost machine");
  app.add_option("--timeline", options.timeline, "paced: a file, a line a put: when due, when answered");
  app.add_flag("--tolerate-errors", options.tolerate_errors, "paced: lost puts are counted, not an error");
  app.add_option("--peer-url", options.peer_url, "member-add: of the new member");
  app.add_option_function<std::string>("--from", SetSourceAddress, "The IPv4 address from which to connect")
      ->check(CLI::ValidIPV4);
  std::string cacert;
  std::string cert;
  std::string key;
  CLI::Option* cacert_option = app.add_option("--cacert", cacert, "Use TLS, and trust the CA in this file");
  CLI::Option* cert_option = app.add_option("--cert", cert, "The client's certificate")->needs(cacert_option);
  cert_option->needs(app.add_option("--key", key, "The key of that certificate"));
  app.add_option("--user", options.user, "Log in once, and send the token with each call");
  app.add_option("--token", options.credentials.token, "Send this token with each call");
  app.add_option("--password", options.password, "The user's password");
  CLI11_PARSE(app, argc, argv);

  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL.

  // A thousand connections and more.
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);

  Meter meter(options.pids);
  absl::Status status = SetCredentials(cacert, cert, key, &options);
  if (status.ok()) status = workloads.at(options.workload)(options, meter);
  if (!status.ok()) {
    std::cerr << "cairn-load " << options.workload << ": " << status.message() << "\n";
    return 1;
  }
  std::cout << meter.Json(options.workload) << std::endl;
  if (meter.errors() > 0)
    std::cerr << "cairn-load " << options.workload << ": " << meter.errors() << " errors\n";
  return meter.errors() == 0 ? 0 : 1;
}
