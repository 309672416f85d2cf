#include "client/agent/settings/network_config.h"

#include <xxhash.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/host_name.hpp"
#include "client/gossip/wire.h"
#include "client/terminal/service_text.h"
#include "common/dns/dns_name.h"
#include "common/names/consul_host.h"
#include "common/names/names.h"
#include "common/url.h"

namespace cairn::agent {
namespace {

constexpr uint16_t kGossipPort = 7380;
constexpr uint16_t kDnsPort = 8600;
constexpr uint16_t kConsulPort = 8500;
constexpr size_t kMostKeyFileBytes = 4096;
constexpr size_t kMostJoinAddresses = 64;

HostPort ReadHostPort(YamlSection& section, const std::string& key, const std::string& text,
                      uint16_t usual_port) {
  v1::Instance parsed;
  if (!client::ParseAddress(text, &parsed).ok() || !server::CheckText(key, parsed.address(), 255).ok()) {
    section.Fail(key, absl::StrCat("'", text, "': write HOST:PORT, or HOST for port ", usual_port));
  }
  return {parsed.address(),
          parsed.ports().empty() ? usual_port : static_cast<uint16_t>(parsed.ports(0).number())};
}

HostPort ReadOwnAddress(YamlSection& section, const std::string& key, uint16_t usual_port) {
  HostPort address = ReadHostPort(section, key, section.RequiredText(key), usual_port);
  if (!server::Url{.host = address.host}.IsAddress()) {
    section.Fail(key,
                 absl::StrCat("'", section.Text(key), "': write an IP address, as in 10.0.0.7:", usual_port));
  }
  return address;
}

std::vector<gossip::Key> ReadGossipKeys(YamlSection& section) {
  const std::string file = section.Text("key-file");
  if (file.empty()) {
    section.Fail("it needs key-file: …, with a key from `cairn gossip keygen` that all agents share");
    return {};
  }
  const absl::StatusOr<std::string> text = ReadBounded(file, kMostKeyFileBytes);
  const absl::StatusOr<std::vector<gossip::Key>> keys = text.ok() ? gossip::ParseKeys(*text) : text.status();
  if (keys.ok()) return *keys;
  section.Fail("key-file", absl::StrCat(text.ok() ? file + ": " : "", keys.status().message()));
  return {};
}

void ReadGossipAddress(YamlSection& section, GossipConfig* config) {
  config->listen = section.Has("listen") ? ReadOwnAddress(section, "listen", kGossipPort)
                                         : HostPort{"0.0.0.0", kGossipPort};
  config->interface = section.Text("interface");
  const bool is_advertised = section.Has("advertise");
  if (!is_advertised && server::Url{.host = config->listen.host}.IsUnspecified()) return;
  if (!config->interface.empty())
    section.Fail("interface", "it has no effect beside an address in listen or advertise: leave one out");
  const HostPort reached =
      is_advertised ? ReadOwnAddress(section, "advertise", config->listen.port) : config->listen;
  config->id = gossip::IdOf({reached.host, reached.port}).value_or("");
  if (config->id.empty()) {
    section.Fail(absl::StrCat("other agents cannot send to ", reached.host,
                              ": leave out listen and advertise, or write this machine's address"));
  }
}

GossipConfig ReadGossip(YamlFile& file, const formats::Node& node) {
  YamlSection section(file, node, "gossip");
  GossipConfig config;
  ReadGossipAddress(section, &config);
  config.keys = ReadGossipKeys(section);
  for (const std::string& text : section.Texts("join")) {
    config.join.push_back(ReadHostPort(section, "join", text, kGossipPort));
  }
  if (config.join.size() > kMostJoinAddresses) {
    section.Fail(
        "join", absl::StrCat("it has more than ", kMostJoinAddresses, " addresses: two or three are enough"));
  }
  section.RefuseOthers();
  return config;
}

// Agents of one machine share these folders, so the name tells their files and ports apart.
std::string DefaultListFile(const std::string& agent_file, uint16_t port) {
  std::string folder = "/var/lib/cairn-agent";
  for (const auto& [variable, below] :
       {std::pair("HOME", "/.local/state/cairn"), std::pair("XDG_STATE_HOME", "/cairn"),
        std::pair("STATE_DIRECTORY", "")}) {
    const char* value = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    if (value != nullptr && value[0] == '/') folder = absl::StrCat(value, below);
  }
  std::error_code ignored;
  const std::string path = std::filesystem::absolute(agent_file, ignored).lexically_normal();
  return absl::StrCat(folder, "/consul-", port, "-", absl::Hex(XXH32(path.data(), path.size(), 0)),
                      ".services");
}

}  // namespace

void ReadSource(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config) {
  config->has_cluster = !section.Has("cluster");
  if (!config->has_cluster && section.Text("cluster") != "none") {
    section.Fail("cluster", "write none, or leave it out and name the members by --endpoints");
  } else if (section.Has("gossip")) {
    config->gossip = ReadGossip(file, *root.Find("gossip"));
  } else if (!config->has_cluster) {
    section.Fail("cluster", "without a cluster, the agent needs gossip: with a key-file");
  }
}

void ReadDns(YamlSection& section, AgentConfig* config) {
  const std::string domain = section.Text("dns-domain", "cairn");
  if (const absl::Status valid = server::ParseDnsDomain(domain).status(); !valid.ok()) {
    section.Fail("dns-domain", std::string(valid.message()));
  }
  const bool browse = section.Flag("dns-browse");
  if (section.Has("dns")) {
    config->dns = {ReadOwnAddress(section, "dns", kDnsPort), domain, browse};
    return;
  }
  for (const char* key : {"dns-domain", "dns-browse"}) {
    if (section.Has(key)) section.Fail(key, "it only has an effect together with dns: …");
  }
}

void ReadMdns(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config) {
  if (!section.Has("mdns")) return;
  YamlSection mdns(file, *root.Find("mdns"), "mdns");
  boost::system::error_code ignored;
  config->mdns = {mdns.Text("interface"), config->gossip ? config->gossip->id : ""};
  if (config->mdns->agent_id.empty())
    config->mdns->agent_id = absl::StrCat(boost::asio::ip::host_name(ignored), ":", config->listen_port);
  mdns.RefuseOthers();
}

void ReadConsul(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config) {
  // The bare key is enough, because every setting has a default.
  const formats::Node* node = root.IsMap() ? root.Find("consul") : nullptr;
  section.Has("consul");
  if (node == nullptr) return;
  if (!config->has_cluster) return section.Fail("consul", "it forwards to members, so it needs a cluster");
  YamlSection consul(file, *node, "consul");
  ConsulConfig& read = config->consul.emplace();
  read.listen = ReadHostPort(consul, "listen", consul.Text("listen", "127.0.0.1"), kConsulPort);
  if (read.listen.host == "localhost") read.listen.host = "127.0.0.1";
  if (const server::Url url{.host = read.listen.host}; !url.IsAddress() || !url.IsLoopback())
    consul.Fail("listen",
                "other hosts could use this host's node and token there: write 127.0.0.1:PORT or [::1]:PORT");
  read.default_token_file = consul.Text("default-token-file");
  read.address = consul.Text("address");
  if (const server::Url url{.host = read.address};
      !read.address.empty() && (!url.IsAddress() || url.IsUnspecified()))
    consul.Fail("address",
                absl::StrCat("'", read.address, "': write this host's IP address, without a port"));
  read.host_ttl = absl::Ceil(consul.Time("host-ttl", read.host_ttl, absl::Seconds(consul_host::kShortestTtlS),
                                         absl::Seconds(consul_host::kLongestTtlS)),
                             absl::Seconds(1));
  read.needs_config_dir = consul.Has("config-dir");
  read.config_dir = consul.Text("config-dir", "/etc/consul.d");
  if (read.config_dir == "none") read.config_dir.clear();
  read.list_file = config->snapshot_dir.empty() ? DefaultListFile(file.name(), read.listen.port)
                                                : config->snapshot_dir + "/consul.services";
  consul.RefuseOthers();
}

}  // namespace cairn::agent
