#include "client/agent/settings/agent_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/agent/files/template_services.h"
#include "client/agent/files/template_text.h"
#include "client/agent/pool/gossip_record.h"
#include "client/agent/settings/network_config.h"
#include "client/agent/settings/yaml_section.h"
#include "client/registry_client.h"
#include "client/terminal/service_text.h"
#include "common/crypto/x509.h"
#include "common/formats/json_reader.h"
#include "common/formats/problem.h"
#include "common/formats/yaml_reader.h"
#include "common/names/check_request.h"
#include "common/names/names.h"

namespace cairn::agent {
namespace {

constexpr absl::Duration kShortest = absl::Milliseconds(100);
constexpr absl::Duration kLongest = absl::Hours(24);
constexpr size_t kMostClientIdBytes = 256;  // proto/cairn/v1/config.proto

// Where the description of a service comes from.
enum class ServiceOrigin : uint8_t { kFileWithCluster, kFileWithoutCluster, kRequest };

// "HOST:PORT", as an instance's address is written.
bool ParseTarget(const std::string& text, std::string* host, uint16_t* port) {
  v1::Instance parsed;
  if (!client::ParseAddress(text, &parsed).ok() || parsed.ports().empty()) return false;
  *host = parsed.address();
  *port = static_cast<uint16_t>(parsed.ports(0).number());
  return true;
}

void ReadHttpTarget(YamlSection& section, CheckConfig* check) {
  std::string rest = section.Text("http");
  check->tls = rest.starts_with("https://");
  if (!check->tls && !rest.starts_with("http://"))
    return section.Fail("http",
                        absl::StrCat("'", rest, "': write http://HOST:PORT/PATH or https://HOST:PORT/PATH"));
  rest.erase(0, rest.find("//") + 2);
  const size_t slash = rest.find_first_of("/?");
  check->path = slash == std::string::npos ? "/" : rest.substr(slash);
  if (check->path.front() == '?') check->path.insert(0, "/");
  const std::string authority = rest.substr(0, slash);
  if (!ParseTarget(authority, &check->host, &check->port) &&
      !ParseTarget(authority + (check->tls ? ":443" : ":80"), &check->host, &check->port)) {
    section.Fail("http", absl::StrCat("'", section.Text("http"), "': write http://HOST:PORT/PATH"));
  }
  for (const unsigned char c : check->path) {
    if (c <= ' ' || c >= 0x7f) return section.Fail("http", "blanks and what is not ASCII must be %-escaped");
  }
  check->method = section.Text("method");
  check->headers = section.Pairs("headers");
  check->body = section.Text("body");
  if (const absl::Status sendable = server::CheckRequestParts(HttpCheckOf(*check)); !sendable.ok())
    section.Fail(std::string(sendable.message()));
}

void ReadCheckTls(YamlSection& section, ServiceOrigin origin, CheckConfig* check) {
  check->tls_skip_verify = section.Flag("tls-skip-verify");
  check->tls_server_name = section.Text("tls-server-name");
  if (!section.Has("ca-file")) return;
  if (origin == ServiceOrigin::kRequest)
    return section.Fail(
        "ca-file",
        "a request cannot name a file, because it needs no login: put the check into the agent's file");
  if (check->tls_skip_verify) return section.Fail("ca-file", "it has no effect with tls-skip-verify");
  const absl::StatusOr<std::string> bytes = ReadBounded(section.Text("ca-file"), kMostFileBytes);
  if (!bytes.ok()) return section.Fail("ca-file", std::string(bytes.status().message()));
  check->ca_pem = *bytes;
  if (ParseCertificates(check->ca_pem).empty())
    section.Fail("ca-file", "it holds no certificate in PEM format");
}

CheckConfig ReadCheck(YamlFile& file, const formats::Node& node, const std::string& service,
                      ServiceOrigin origin) {
  YamlSection section(file, node, absl::StrCat("check of ", service));
  CheckConfig check;
  const std::vector<std::pair<const char*, CheckConfig::Kind>> kinds = {
      {"http", CheckConfig::Kind::kHttp},
      {"tcp", CheckConfig::Kind::kTcp},
      {"grpc", CheckConfig::Kind::kGrpc},
      {"command", CheckConfig::Kind::kCommand}};
  std::string kind;
  for (const auto& [name, value] : kinds) {
    if (!section.Has(name)) continue;
    if (!kind.empty())
      section.Fail(absl::StrCat("it has both ", kind, " and ", name, ": make two checks of them"));
    kind = name;
    check.kind = value;
  }
  if (kind.empty()) section.Fail("it needs one of http, tcp, grpc, command");
  if (kind == "http") {
    ReadHttpTarget(section, &check);
    ReadCheckTls(section, origin, &check);
  }
  if (kind == "tcp" || kind == "grpc") {
    std::string target = section.Text(kind);
    const size_t slash = kind == "grpc" ? target.find('/') : std::string::npos;
    if (slash != std::string::npos) check.path = target.substr(slash + 1);
    if (!ParseTarget(target.substr(0, slash), &check.host, &check.port)) {
      section.Fail(kind, absl::StrCat("'", target, "': write HOST:PORT",
                                      kind == "grpc" ? " or HOST:PORT/SERVICE" : ""));
    }
  }
  if (kind == "command") {
    check.command = section.Texts("command");
    if (check.command.empty())
      section.Fail("command", "a program and its arguments are wanted, as in [test, -f, /run/ok]");
  }
  check.name = section.Text("name", kind);
  check.interval = section.Time("interval", check.interval, kShortest, kLongest);
  check.timeout = section.Time("timeout", std::min(check.timeout, check.interval), kShortest, kLongest);
  if (check.timeout > check.interval) section.Fail("timeout", "it is longer than the interval");
  check.passing_after = static_cast<int>(section.Number("passing-after", check.passing_after, 1, 100));
  check.failing_after = static_cast<int>(section.Number("failing-after", check.failing_after, 1, 100));
  section.RefuseOthers();
  return check;
}

void ReadSeconds(YamlSection& section, const std::string& key, uint32_t least, uint32_t otherwise,
                 void (v1::Instance::*set)(uint32_t), v1::Instance* instance) {
  (instance->*set)(otherwise);
  if (!section.Has(key)) return;
  const absl::StatusOr<uint32_t> seconds = client::ParseSeconds(section.Text(key));
  if (!seconds.ok() || *seconds < least) {
    section.Fail(key,
                 absl::StrCat("'", section.Text(key), "': write whole seconds from ", least, "s to 30d"));
  } else {
    (instance->*set)(*seconds);
  }
}

// ":PORT" leaves the address empty, which stands for the agent's own.
void ReadAddress(YamlSection& section, v1::Instance* instance) {
  const std::string text = section.RequiredText("address");
  if (text.starts_with(':') && client::ParseAddress("own" + text, instance).ok() &&
      instance->address() == "own")
    return instance->clear_address();
  if (const absl::Status parsed = client::ParseAddress(text, instance); !parsed.ok())
    section.Fail("address", std::string(parsed.message()));
}

v1::Instance ReadInstance(YamlSection& section, ServiceOrigin origin) {
  v1::Instance instance;
  instance.set_namespace_(std::string(server::NamespaceOrDefault(section.Text("namespace"))));
  const bool uses_name = origin == ServiceOrigin::kRequest && !section.Has("service");
  instance.set_service(section.RequiredText(uses_name ? "name" : "service"));
  ReadAddress(section, &instance);
  for (const std::string& text : section.Texts("ports")) {
    const absl::StatusOr<v1::Port> port = client::ParsePort(text);
    if (!port.ok()) section.Fail("ports", std::string(port.status().message()));
    if (port.ok()) *instance.add_ports() = *port;
  }
  instance.set_id(section.Text("id", client::DefaultId(instance)));
  instance.set_zone(section.Text("zone"));
  instance.set_version(section.Text("version"));
  instance.set_weight(static_cast<uint32_t>(section.Number("weight", 1, 0, 65535)));
  instance.set_priority(static_cast<uint32_t>(section.Number("priority", 0, 0, 65535)));
  for (const std::string& tag : section.Texts("tags")) instance.add_tags(tag);
  for (const auto& [key, value] : section.Pairs("metadata")) (*instance.mutable_metadata())[key] = value;
  if (origin == ServiceOrigin::kFileWithCluster) {
    ReadSeconds(section, "ttl", 2, 15, &v1::Instance::set_ttl_s, &instance);
    ReadSeconds(section, "remove-after", 1, 0, &v1::Instance::set_remove_after_s, &instance);
  } else if (section.Has("ttl")) {
    section.Fail(
        "ttl has no effect with cluster: none, because an instance ends with its agent; "
        "a check and remove-after end it with its program");
  }
  // Before the instance that runs is given up for one that nobody takes.
  if (const absl::Status taken = server::CheckRegistration(WithOwnAddress(instance, kSampleAddress));
      !taken.ok()) {
    section.Fail(std::string(taken.message()));
  }
  return instance;
}

void ReadSetState(YamlSection& section, ServiceConfig* service) {
  if (!section.Has("state")) return;
  const std::string name = section.Text("state");
  service->set_state = name == "draining" ? v1::INSTANCE_STATE_DRAINING : client::ParseState(name);
  if (service->set_state == v1::INSTANCE_STATE_UNSPECIFIED) {
    section.Fail("state",
                 absl::StrCat("'", name, "': write passing, warning, critical, starting or draining"));
  }
}

void ReadRemoveAfter(YamlSection& section, ServiceConfig* service) {
  if (!section.Has("remove-after")) return;
  v1::Instance read;
  ReadSeconds(section, "remove-after", 1, 0, &v1::Instance::set_remove_after_s, &read);
  service->remove_after = absl::Seconds(read.remove_after_s());
  if (service->checks.empty())
    section.Fail("remove-after", "it counts from the failure of a check: add one under checks");
}

ServiceConfig ReadService(YamlFile& file, const formats::Node& node, ServiceOrigin origin) {
  YamlSection section(file, node, "service");
  ServiceConfig service;
  service.instance = ReadInstance(section, origin);
  if (origin != ServiceOrigin::kFileWithCluster) ReadSetState(section, &service);
  const std::string on_stop = section.Text("on-stop", "deregister");
  if (on_stop == "drain") {
    service.on_stop = ServiceConfig::OnStop::kDrain;
  } else if (on_stop == "keep") {
    service.on_stop = ServiceConfig::OnStop::kKeep;
  } else if (on_stop != "deregister") {
    section.Fail("on-stop", absl::StrCat("'", on_stop, "': write deregister, drain or keep"));
  }
  std::set<std::string> names;
  section.Each("checks", kMostChecks, [&](const formats::Node& each) {
    service.checks.push_back(ReadCheck(file, each, service.instance.service(), origin));
    if (origin == ServiceOrigin::kRequest && service.checks.back().kind == CheckConfig::Kind::kCommand) {
      file.Fail(
          each,
          "a request cannot add a command, because it needs no login: put the check into the agent's file");
    }
    if (!names.insert(service.checks.back().name).second) {
      file.Fail(each, absl::StrCat("two checks of ", service.instance.service(), " are called '",
                                   service.checks.back().name, "': give one another name: …"));
    }
  });
  if (origin != ServiceOrigin::kFileWithCluster) ReadRemoveAfter(section, &service);
  service.is_from_request = origin == ServiceOrigin::kRequest;
  section.RefuseOthers();
  return service;
}

void CheckWatch(YamlFile& file, const formats::Node& node, const WatchConfig& watch) {
  const absl::Status names = server::CheckNames(watch.name_space, watch.service);
  if (!names.ok()) file.Fail(node, absl::StrCat("watch: ", names.message()));
}

WatchConfig ReadWatch(YamlFile& file, const formats::Node& node) {
  if (node.IsScalar()) {
    WatchConfig watch{"default", node.text};
    CheckWatch(file, node, watch);
    return watch;
  }
  YamlSection section(file, node, "watch");
  WatchConfig watch{section.Text("namespace", "default"), section.RequiredText("service")};
  CheckWatch(file, node, watch);
  section.RefuseOthers();
  return watch;
}

void ReadTemplate(YamlSection& section, const std::vector<WatchConfig>& watches, FileConfig* file) {
  file->template_file = section.RequiredText("template");
  if (file->template_file.empty()) return;
  absl::StatusOr<std::string> text = ReadBounded(file->template_file, kMostTemplateBytes);
  if (!text.ok()) return section.Fail("template", std::string(text.status().message()));
  if (text->size() > kMostTemplateBytes) {
    return section.Fail("template",
                        absl::StrCat(file->template_file, " is larger than ", kMostTemplateBytes, " bytes"));
  }
  const absl::StatusOr<TemplateText> parsed = TemplateText::Parse(*text);
  if (!parsed.ok()) {
    return section.Fail("template", absl::StrCat(file->template_file, ": ", parsed.status().message()));
  }
  // A configuration may have an item whose key begins with CAIRN_SERVICE_, and a template may test for it.
  const bool may_mean_items = !file->name_space.empty() && !parsed->uses_addresses();
  for (const std::string& name : parsed->services()) {
    const absl::StatusOr<WatchConfig> watch = WatchNamed(name, watches);
    if (watch.ok()) {
      file->services.emplace(name, *watch);
    } else if (!may_mean_items || !absl::IsNotFound(watch.status())) {
      return section.Fail("template", absl::StrCat(file->template_file, ": ", watch.status().message()));
    }
  }
  file->template_text = *std::move(text);
}

// A mode as chmod takes it, in octal digits.
void ReadMode(YamlSection& section, FileConfig* file) {
  if (!section.Has("mode")) return;
  const std::string text = section.Text("mode");
  const bool octal =
      !text.empty() && text.size() <= 4 && text.find_first_not_of("01234567") == std::string::npos;
  if (!octal) return section.Fail("mode", absl::StrCat("'", text, "': write octal digits, as in \"0640\""));
  file->mode = static_cast<mode_t>(std::stoul(text, nullptr, 8));
}

std::string HostName() {
  char name[HOST_NAME_MAX + 1] = {};
  return gethostname(name, sizeof name - 1) == 0 ? name : "localhost";
}

FileConfig ReadRenderedFile(YamlFile& yaml, const formats::Node& node, const AgentConfig& agent) {
  YamlSection section(yaml, node, "file");
  FileConfig file;
  file.name_space = section.Text("config");
  if (!file.name_space.empty() && std::count(file.name_space.begin(), file.name_space.end(), '/') != 2) {
    section.Fail("config", absl::StrCat("'", file.name_space, "': write TENANT/ENVIRONMENT/APPLICATION"));
  }
  file.target = section.RequiredText("target");
  if (!file.target.empty() && (file.target.front() != '/' || file.target.back() == '/')) {
    section.Fail("target", absl::StrCat("'", file.target, "': write the whole path of a file, from / on"));
  }
  file.target = std::filesystem::path(file.target).lexically_normal().string();
  ReadTemplate(section, agent.watches, &file);
  if (file.name_space.empty() && file.services.empty()) {
    section.Fail("it needs config: …, or a template with {{#CAIRN_SERVICE_name}}");
  }
  for (const char* key : {"client-id", "labels", "zone", "health-of", "start-marker"}) {
    if (file.name_space.empty() && section.Has(key))
      section.Fail(key, "it only has an effect together with config: …");
  }
  ReadMode(section, &file);
  if (section.Has("in-place")) file.in_place = section.Flag("in-place");
  file.client.set_id(section.Text("client-id", absl::StrCat(HostName(), ":", file.target)));
  if (file.client.id().size() > kMostClientIdBytes) {
    section.Fail("client-id", absl::StrCat("'", file.client.id(), "' has more than ", kMostClientIdBytes,
                                           " bytes: name a shorter client-id"));
  }
  // An id without the service's name may be the host's, which unrelated services use too.
  for (const ServiceConfig& one : agent.services) {
    if (one.instance.id() == file.client.id() && absl::StrContains(file.client.id(), one.instance.service()))
      file.own_service = one.instance.service();
  }
  file.client.set_zone(section.Text("zone"));
  for (const auto& [key, value] : section.Pairs("labels")) (*file.client.mutable_labels())[key] = value;
  // With another id, the file belongs to the only instance of the service with its application's name.
  const auto is_application = [&file](const ServiceConfig& one) {
    return file.name_space.ends_with("/" + one.instance.service());
  };
  if (file.own_service.empty() && std::ranges::count_if(agent.services, is_application) == 1) {
    const v1::Instance& own = std::ranges::find_if(agent.services, is_application)->instance;
    file.client.mutable_labels()->insert({"cairn-instance", own.id()});
  }
  file.debounce = section.Time("debounce", file.debounce, absl::ZeroDuration(), absl::Hours(1));
  file.check = section.Texts("check");
  const auto names_the_file = [](const std::string& word) { return absl::StrContains(word, "{}"); };
  if (!file.check.empty() && std::none_of(file.check.begin(), file.check.end(), names_the_file)) {
    section.Fail("check", "one of its words has to hold {}, which stands for the new file");
  }
  file.check_timeout = section.Time("check-timeout", file.check_timeout, kShortest, absl::Hours(1));
  file.reload = section.Texts("reload");
  file.reload_timeout = section.Time("reload-timeout", file.reload_timeout, kShortest, absl::Hours(1));
  file.health_of = section.Text("health-of");
  const auto has_name = [&file](const ServiceConfig& one) {
    return one.instance.service() == file.health_of && !one.checks.empty();
  };
  if (!file.health_of.empty() && std::ranges::none_of(agent.services, has_name))
    section.Fail("health-of",
                 absl::StrCat("'", file.health_of,
                              "' is not under services, or has no checks: add it there, with checks"));
  file.start_marker = section.Text("start-marker");
  if (!file.start_marker.empty() && file.start_marker.front() != '/')
    section.Fail("start-marker",
                 absl::StrCat("'", file.start_marker, "': write the whole path of a file, from / on"));
  const std::filesystem::path marker = std::filesystem::path(file.start_marker + "/").lexically_normal();
  if (!file.start_marker.empty() && (file.target + "/").starts_with(marker.string()))
    section.Fail("start-marker",
                 "the agent itself changes the target and its folder: name a file that the program writes");
  section.RefuseOthers();
  return file;
}

// Nobody has to log in at the endpoint, so nobody but this machine reaches it.
void ReadListen(YamlSection& section, AgentConfig* config) {
  const std::string listen = section.Text("listen", "127.0.0.1:8501");
  if (listen == "none") {
    config->listen_port = 0;
    return;
  }
  if (!ParseTarget(listen, &config->listen_host, &config->listen_port)) {
    return section.Fail("listen", absl::StrCat("'", listen, "': write 127.0.0.1:PORT, [::1]:PORT or none"));
  }
  if (config->listen_host == "localhost") config->listen_host = "127.0.0.1";
  if (!absl::StartsWith(config->listen_host, "127.") && config->listen_host != "::1") {
    section.Fail("listen", absl::StrCat("'", listen,
                                        "' can be reached from elsewhere, and the endpoint asks nobody who "
                                        "they are: write 127.0.0.1:PORT, [::1]:PORT or none"));
  }
}

AgentConfig ReadConfig(YamlFile& file, const formats::Node& root) {
  YamlSection section(file, root, "the agent");
  AgentConfig config;
  ReadListen(section, &config);
  config.snapshot_dir = section.Text("snapshot-dir");
  ReadSource(file, root, section, &config);
  ReadDns(section, &config);
  ReadMdns(file, root, section, &config);
  ReadConsul(file, root, section, &config);
  const ServiceOrigin origin =
      config.has_cluster ? ServiceOrigin::kFileWithCluster : ServiceOrigin::kFileWithoutCluster;
  std::set<std::tuple<std::string, std::string, std::string>> names;
  section.Each("services", kMostServices, [&](const formats::Node& each) {
    config.services.push_back(ReadService(file, each, origin));
    const v1::Instance& instance = config.services.back().instance;
    if (instance.address().empty() && !config.gossip)
      file.Fail(each,
                "service: an address without a host needs gossip, which finds the agent's: write HOST:PORT");
    if (!names.emplace(instance.namespace_(), instance.service(), instance.id()).second) {
      file.Fail(each, absl::StrCat("instance '", instance.id(), "' of ", instance.service(),
                                   " stands there twice: give one another id: …"));
    }
  });
  if (config.gossip) {
    const absl::Status fits = CheckFitsIntoRecord(config.services);
    if (!fits.ok()) section.Fail("services", std::string(fits.message()));
  }
  std::set<WatchConfig> watched;
  section.Each("watch", kMostWatches, [&](const formats::Node& each) {
    config.watches.push_back(ReadWatch(file, each));
    if (!watched.insert(config.watches.back()).second) {
      file.Fail(each, absl::StrCat("watch: ", config.watches.back().service, " stands there twice"));
    }
  });
  std::set<std::string> targets;
  section.Each("files", kMostFiles, [&](const formats::Node& each) {
    config.files.push_back(ReadRenderedFile(file, each, config));
    if (!config.has_cluster && !config.files.back().name_space.empty()) {
      file.Fail(each, "file: config needs a cluster, because gossip carries only instances");
    }
    if (!targets.insert(config.files.back().target).second) {
      file.Fail(each, absl::StrCat("file: ", config.files.back().target, " stands there twice"));
    }
  });
  section.RefuseOthers();
  return config;
}

}  // namespace

absl::StatusOr<AgentConfig> ParseAgentConfig(const std::string& text, const std::string& file_name) {
  if (text.size() > kMostFileBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat(file_name, ": it is larger than ", kMostFileBytes, " bytes"));
  }
  YamlFile file(file_name);
  formats::Problem problem;
  const absl::StatusOr<formats::Node> root = formats::ReadYaml(text, formats::Source::kFile, &problem);
  if (!root.ok()) {
    file.Fail(problem.position, absl::StrCat("column ", problem.position.column, ": ", problem.cause));
    return file.status();
  }
  // An empty file is usually one that is being written. Applying it would deregister every service.
  if (root->IsNull()) {
    file.Fail(formats::Position(), "the file is empty: to run without services, write services: []");
    return file.status();
  }
  AgentConfig config = ReadConfig(file, *root);
  if (!file.status().ok()) return file.status();
  return config;
}

absl::StatusOr<AgentConfig> ReadAgentConfig(const std::string& file) {
  const absl::StatusOr<std::string> text = ReadBounded(file, kMostFileBytes);
  if (!text.ok()) return text.status();
  return ParseAgentConfig(*text, file);
}

absl::StatusOr<ServiceConfig> ParseRegistration(const std::string& json) {
  const absl::StatusOr<formats::Node> root = formats::ReadJson(json);
  if (!root.ok())
    return absl::InvalidArgumentError(absl::StrCat("the body is not JSON: ", root.status().message()));
  if (!root->IsMap()) return absl::InvalidArgumentError("the body is not a JSON object");
  YamlFile file("body");
  ServiceConfig service = ReadService(file, *root, ServiceOrigin::kRequest);
  if (!file.status().ok()) return file.status();
  return service;
}

}  // namespace cairn::agent
