#include "server/api/consul/registrations/service_findings.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/instance/ports.h"
#include "common/message_text.h"
#include "common/url.h"
#include "proto/cairn/v1/admin.pb.h"
#include "server/api/consul/shared/node_record.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

constexpr size_t kNamedInFindings = 10;

void AddConsulFinding(v1::Finding::Severity severity, const char* check, std::string text,
                      std::string next_step, v1::DiagnoseResponse* out) {
  v1::Finding& finding = *out->add_findings();
  finding.set_severity(severity);
  finding.set_check(check);
  finding.set_text(std::move(text));
  finding.set_next_step(std::move(next_step));
}

std::string ShellWord(const std::string& text) {
  return absl::StrCat("'", absl::StrReplaceAll(text, {{"'", R"('\'')"}}), "'");
}

// True if an agent's call from another address has registered the instance.
bool IsRegisteredFromElsewhere(const InstanceSource& registry, const v1::Instance& instance) {
  const std::string node(NodeNameOf(instance));
  if (node == instance.address() || !Url{.host = node}.IsAddress()) return false;
  bool is_external = false;
  registry.VisitNode(kConsulNodes, node, [&is_external](const v1::Instance& record) {
    is_external = IsRegisteredNode(record);
    return false;
  });
  return !is_external;
}

// The instances of one service.
using ServiceInstances = std::vector<const v1::Instance*>;

void AddDoubles(const InstanceSource& registry, const ServiceInstances& instances,
                v1::DiagnoseResponse* out) {
  if (instances.size() < 2) return;
  using Program = std::tuple<std::string_view, std::string_view, uint32_t>;  // ID, address and port
  absl::flat_hash_map<Program, const v1::Instance*> known;
  std::set<std::string> nodes;
  std::pair<const v1::Instance*, const v1::Instance*> first = {};
  size_t doubles = 0;
  for (const v1::Instance* one : instances) {
    const Program program(storage::ConsulServiceIdOf(one->id()), one->address(), meaning::MainPortOf(*one));
    const auto [other, is_new] = known.try_emplace(program, one);
    // Each machine has its own loopback.
    if (is_new || Url{.host = one->address()}.IsLoopback()) continue;
    for (const v1::Instance* each : {other->second, one}) {
      if (IsRegisteredFromElsewhere(registry, *each) && nodes.size() < kNamedInFindings)
        nodes.emplace(NodeNameOf(*each));
    }
    if (doubles++ == 0) first = {other->second, one};
  }
  if (nodes.size() < 2) return;
  const v1::Instance& example = *first.first;
  AddConsulFinding(
      v1::Finding::WARNING, "consul-doubles",
      absl::StrCat("service ", QuotedInMessage(example.service()), " lists ", MessageText(example.address()),
                   " twice under one ID",
                   doubles > 1 ? absl::StrCat(", and has ", doubles - 1, " more doubles") : "",
                   ": the callers ", absl::StrJoin(nodes, ", "), " may be one load balancer or proxy"),
      absl::StrCat("unless they are hosts that share that address, add ", absl::StrJoin(nodes, ","),
                   " to --consul-proxies on all members"
                   ", remove both entries, and let the program register again: cairn service deregister -- ",
                   ShellWord(example.service()), " ", ShellWord(example.id()), " ",
                   ShellWord(first.second->id())),
      out);
}

void AddUnresolvedHost(const ServiceInstances& instances, v1::DiagnoseResponse* out) {
  for (const v1::Instance* one : instances) {
    for (const v1::CheckStatus& check : one->check_status()) {
      if (check.state() != v1::INSTANCE_STATE_CRITICAL || !absl::StrContains(check.note(), "resolving ") ||
          !absl::StrContains(check.note(), "Host not found"))
        continue;
      return AddConsulFinding(
          v1::Finding::WARNING, "check-host",
          absl::StrCat("instance ", QuotedInMessage(one->id()), " of service ",
                       QuotedInMessage(one->service()),
                       " may be alive, but the members cannot resolve its check's host name"),
          "check that the members' DNS works and has the name, or register an IP address; Spring Cloud "
          "Consul does that with "
          "spring.cloud.consul.discovery.prefer-ip-address=true",
          out);
    }
  }
}

}  // namespace

void UnknownProxies::Note(const std::string& address, absl::Duration now) {
  last_seen_[address] = now;
  if (last_seen_.size() <= kNamedInFindings) return;
  last_seen_.erase(std::ranges::min_element(last_seen_, {}, [](const auto& one) { return one.second; }));
}

std::vector<std::string> UnknownProxies::Recent(absl::Duration now) const {
  std::vector<std::string> recent;
  for (const auto& [address, seen] : last_seen_) {
    if (now - seen < absl::Hours(24)) recent.push_back(address);
  }
  return recent;
}

void AddServiceFindings(const InstanceSource& registry, const Visible& visible, v1::DiagnoseResponse* out) {
  const int enough = out->findings_size() + static_cast<int>(kNamedInFindings);
  ServiceInstances service;
  const auto judge = [&] {
    if (!service.empty() && visible.Service("default", service.front()->service())) {
      AddDoubles(registry, service, out);
      AddUnresolvedHost(service, out);
    }
    service.clear();
  };
  registry.Visit({"default", ""}, [&](const v1::Instance& instance) {
    if (!service.empty() && service.front()->service() != instance.service()) judge();
    service.push_back(&instance);
    return out->findings_size() < enough;
  });
  judge();
}

void AddProxyFinding(const std::vector<std::string>& unknown_proxies, v1::DiagnoseResponse* out) {
  if (unknown_proxies.empty()) return;
  AddConsulFinding(v1::Finding::NOTE, "consul-proxy",
                   absl::StrCat("services register through a proxy at ", absl::StrJoin(unknown_proxies, ", "),
                                ", so hosts with the same service ID replace each other"),
                   absl::StrCat("add ", absl::StrJoin(unknown_proxies, ","),
                                " to --consul-proxies on all members; then deregister those services and let "
                                "their programs register again"),
                   out);
}

}  // namespace cairn::server
