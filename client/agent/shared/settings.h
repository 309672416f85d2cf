// The settings of an agent, as values. docs/reference/agent.md describes the file that they come from.
//
// Thread safety: value types.
#ifndef CAIRN_CLIENT_AGENT_SHARED_SETTINGS_H_
#define CAIRN_CLIENT_AGENT_SHARED_SETTINGS_H_

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/gossip/seal.h"
#include "proto/cairn/v1/config.pb.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// Limits of one file.
inline constexpr size_t kMostFileBytes = 1 << 20;
inline constexpr size_t kMostServices = 1000;
inline constexpr size_t kMostChecks = 16;  // of one service
inline constexpr size_t kMostWatches = 256;
inline constexpr size_t kMostFiles = 64;  // rendered; six threads each
inline constexpr size_t kMostTemplateBytes = 1 << 20;

struct CheckConfig {
  enum class Kind : uint8_t { kHttp, kTcp, kGrpc, kCommand };

  std::string name;
  Kind kind = Kind::kTcp;
  std::string host;                  // of all but kCommand
  uint16_t port = 0;                 // of all but kCommand
  std::string path;                  // kHttp: from the slash on; kGrpc: the service asked for, may be empty
  std::vector<std::string> command;  // kCommand: program and arguments; no shell
  // Of kHttp. An empty method is GET.
  std::string method;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
  bool tls = false;
  // These three also apply after a redirect to https.
  bool tls_skip_verify = false;
  std::string tls_server_name;
  std::string ca_pem;  // empty: the system's authorities
  enum class Redirects : uint8_t { kNone, kWithinHost, kToAnyHost };
  Redirects redirects = Redirects::kWithinHost;

  absl::Duration interval = absl::Seconds(10);
  absl::Duration timeout = absl::Seconds(5);
  int passing_after = 1;  // results in a row
  int failing_after = 2;
  int warning_after = 0;  // So many failures turn a passing check into a warning; 0: never.

  bool operator==(const CheckConfig&) const = default;
};

// The request of a check of kind kHttp.
v1::HttpCheck HttpCheckOf(const CheckConfig& check);

struct ServiceConfig {
  // When the agent ends.
  enum class OnStop : uint8_t {
    kDeregister,
    kDrain,  // it finishes what it has; the record goes when its TTL is over
    kKeep,   // it stays as it is for a TTL: for a restart of the agent
  };

  v1::Instance instance;  // with namespace; without an address if it has the agent's
  OnStop on_stop = OnStop::kDeregister;
  std::vector<CheckConfig> checks;
  // Without a cluster, a state that overrides the checks.
  std::optional<v1::InstanceState> set_state;
  // Without a cluster, the instance ends after its checks have failed for so long.
  absl::Duration remove_after = absl::InfiniteDuration();
  bool is_from_request = false;

  bool operator==(const ServiceConfig& other) const;
};

// Stands for the agent's address while that is unknown.
inline constexpr const char* kSampleAddress = "192.168.100.100";

// Gives `own_address` to an instance without an address. A default id follows.
v1::Instance WithOwnAddress(v1::Instance instance, const std::string& own_address);

// True for an IP address or a host name. Such a text has no meaning for a shell or a configuration file.
bool IsHost(const std::string& address);

struct WatchConfig {
  std::string name_space;
  std::string service;

  auto operator<=>(const WatchConfig&) const = default;
};

// A file that is rendered from a configuration, from the instances of services, or from both.
struct FileConfig {
  std::string name_space;           // "tenant/environment/application"; empty: no configuration
  v1::ConfigClientIdentity client;  // as whom the configuration is asked for
  std::string target;               // an absolute path
  std::string template_file;
  std::string template_text;                    // what that held when the agent's file was read
  std::map<std::string, WatchConfig> services;  // by the name that follows CAIRN_SERVICE_ in the template
  std::optional<mode_t> mode;                   // unset: that of the file there
  std::optional<bool> in_place;                 // unset: only where a rename would not reach a reader
  absl::Duration debounce = absl::Milliseconds(500);
  std::vector<std::string> check;  // program and arguments, `{}` stands for the new file; empty: none
  absl::Duration check_timeout = absl::Seconds(10);
  std::vector<std::string> reload;  // empty: none
  absl::Duration reload_timeout = absl::Seconds(30);
  std::string own_service;  // the one of the agent's services whose instance has the client's id; empty: none
  std::string health_of;    // one of the agent's own services; empty: none
  std::string start_marker;  // a file that the program touches at each start; empty: it needs no restart

  bool operator==(const FileConfig& other) const;
};

struct HostPort {
  std::string host;
  uint16_t port = 0;

  bool operator==(const HostPort&) const = default;
};

struct GossipConfig {
  HostPort listen;
  std::string id;         // the address at which the other agents reach this one; empty: the agent finds it
  std::string interface;  // where it looks for that address; empty: everywhere
  std::vector<gossip::Key> keys;
  std::vector<HostPort> join;  // addresses or names
};

struct DnsConfig {
  HostPort listen;
  std::string domain;
  bool browse = false;

  bool operator==(const DnsConfig&) const = default;
};

struct MdnsConfig {
  std::string interface;  // empty: all
  std::string agent_id;   // the same at each start
};

struct ConsulConfig {
  HostPort listen;
  std::string default_token_file;
  std::string address;  // of the node; empty: the one that reaches the members
  absl::Duration host_ttl = absl::Seconds(30);
  std::string config_dir;         // with Consul's definitions; empty: none
  bool needs_config_dir = false;  // Only the default may be missing.
  std::string list_file;          // keeps the host's services

  bool operator==(const ConsulConfig&) const = default;
};

struct AgentConfig {
  std::string listen_host = "127.0.0.1";
  uint16_t listen_port = 8501;  // 0: no endpoint
  std::string snapshot_dir;     // empty: what is watched is not kept on disk
  std::vector<ServiceConfig> services;
  std::vector<WatchConfig> watches;
  std::vector<FileConfig> files;
  bool has_cluster = true;
  std::optional<GossipConfig> gossip;  // always set if there is no cluster
  std::optional<DnsConfig> dns;
  std::optional<MdnsConfig> mdns;
  std::optional<ConsulConfig> consul;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SHARED_SETTINGS_H_
