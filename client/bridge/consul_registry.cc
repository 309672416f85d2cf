// A side that speaks Consul's API. Copies have nodes of their own, because a Consul agent deletes every
// service on its node that it has not registered itself.
#include <array>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/bridge/consul_entries.h"
#include "client/bridge/consul_reader.h"
#include "client/bridge/json_fields.h"
#include "client/bridge/registry.h"
#include "common/http/request_text.h"
#include "common/message_text.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {
namespace {

class Consul final : public Registry {
 public:
  Consul(std::unique_ptr<Servers> servers, bool is_cairn, const Selection& selection)
      : Registry(std::move(servers), is_cairn), reader_(*servers_, is_cairn, selection) {}

  const char* protocol() const override { return "Consul"; }
  bool has_keys() const override { return true; }
  absl::StatusOr<Listing> Read() override { return NoteTakenNodes(reader_.Read()); }
  void Follow(const std::atomic<bool>& stop,
              const std::function<void(absl::StatusOr<Listing>)>& report) override {
    reader_.Follow(stop,
                   [&](absl::StatusOr<Listing> listing) { report(NoteTakenNodes(std::move(listing))); });
  }

  absl::Status Register(const Instance& marked) override {
    const std::string node = NodeOf(marked);
    if (IsTaken(node))
      return absl::FailedPreconditionError(
          absl::StrCat("a program has registered on the node ", QuotedInMessage(node)));
    Fields body = marked.details.empty() ? Fields{{"Address", marked.address}}
                                         : Fields::parse(marked.details, nullptr, false);
    body["Node"] = node;
    body["NodeMeta"][bridge_names::kMark] = marked.mark;
    Fields& service = body["Service"];
    service["Service"] = marked.service;
    service["ID"] = marked.id;
    service["Address"] = marked.address;
    service["Port"] = marked.port;
    service["Meta"] = marked.metadata;
    constexpr std::array<const char*, 4> kStatuses = {"passing", "warning", "critical", "critical"};
    body["Check"] = {{"CheckID", kCopyCheck + marked.id},
                     {"Name", "The original's health, copied by cairn migrate bridge"},
                     {"ServiceID", marked.id},
                     {"Status", kStatuses[static_cast<size_t>(marked.health)]}};
    const std::scoped_lock lock(LockOfNode(node));
    return Put("/v1/catalog/register", body);
  }

  absl::Status Remove(const Instance& marked) override {
    const std::string node = NodeOf(marked);
    const std::scoped_lock lock(LockOfNode(node));
    absl::Status status =
        Put("/v1/catalog/deregister", {{"Node", node}, {"ServiceID", marked.id}}, /*may_be_gone=*/true);
    // An empty node does no harm, and `finish` looks for such nodes again.
    if (status.ok()) RemoveNodeIfEmpty(node).IgnoreError();
    return status;
  }

  absl::Status RemoveLeftovers(const std::string& bridge) override {
    const absl::StatusOr<Fields> nodes =
        Get("/v1/catalog/nodes?node-meta=" + FormEncoded(absl::StrCat(bridge_names::kMark, ":", bridge)));
    if (!nodes.ok()) return nodes.status();
    absl::Status status;
    for (const Fields& node : *nodes) status.Update(RemoveNodeIfEmpty(TextIn(node, "Node")));
    return status;
  }

  absl::Status BeginPulse(const Instance& pulse, absl::Duration ttl) override {
    const Fields check = {
        {"TTL", absl::FormatDuration(ttl)}, {"Status", "passing"}, {"DeregisterCriticalServiceAfter", "1m"}};
    const absl::Status status = Put("/v1/agent/service/register", {{"Name", pulse.service},
                                                                   {"ID", pulse.id},
                                                                   {"Address", pulse.address},
                                                                   {"Meta", pulse.metadata},
                                                                   {"Check", check}});
    return status.ok() ? Beat(pulse) : status;
  }
  absl::Status Beat(const Instance& pulse) override {
    return Put("/v1/agent/check/pass/service:" + pulse.id, nullptr);
  }
  absl::Status EndPulse(const Instance& pulse) override {
    return Put("/v1/agent/service/deregister/" + pulse.id, nullptr, /*may_be_gone=*/true);
  }

  // Only Consul Enterprise has these. Nothing depends on the answer, so a failure counts as none.
  std::vector<std::string> OtherNamespaces() override {
    std::vector<std::string> others;
    for (const auto& [kind, parameter] :
         {std::pair("namespace", "ns"), std::pair("partition", "partition")}) {
      const absl::StatusOr<Fields> listed = Get(absl::StrCat("/v1/", kind, "s"));
      if (!listed.ok() || !listed->is_array() || listed->size() < 2) continue;
      const Fields own = Get("/v1/catalog/services").value_or(nullptr);
      for (const Fields& entry : *listed) {
        const std::string name = TextIn(entry, "Name");
        const absl::StatusOr<Fields> services =
            Get(absl::StrCat("/v1/catalog/services?", parameter, "=", FormEncoded(name)));
        if (!services.ok() || (*services != own && services->size() > services->count("consul")))
          others.push_back(absl::StrCat("the ", kind, " ", QuotedInMessage(name)));
      }
    }
    return others;
  }

 private:
  static std::string NodeOf(const Instance& marked) { return absl::StrReplaceAll(marked.node, {{"/", "-"}}); }

  absl::StatusOr<Fields> Get(const std::string& path) {
    const absl::StatusOr<Answer> answer = servers_->Ask({.path = path});
    if (!answer.ok()) return answer.status();
    Fields fields = ParseWhole(answer->body);
    if (fields.is_discarded())
      return absl::InvalidArgumentError(absl::StrCat("the answer to GET ", path, " is no JSON"));
    return fields;
  }

  absl::Status Put(const std::string& path, const Fields& body, bool may_be_gone = false) {
    return servers_
        ->Ask({.method = "PUT",
               .path = path,
               .body = body.is_null() ? "" : TextOf(body),
               .accepts = may_be_gone ? std::vector<unsigned>{404} : std::vector<unsigned>()})
        .status();
  }

  absl::Status RemoveNodeIfEmpty(const std::string& node) {
    if (!node.starts_with(kCopyPrefix)) return absl::OkStatus();
    const absl::StatusOr<Fields> found =
        Get(absl::StrCat("/v1/catalog/node/", FormEncoded(node), "?consistent"));
    if (!found.ok() || !FieldIn(*found, "Services").empty() ||
        !PairsIn(FieldIn(*found, "Node"), "Meta").contains(bridge_names::kMark))
      return found.status();
    return Put("/v1/catalog/deregister", {{"Node", node}}, /*may_be_gone=*/true);
  }

  // A registration replaces its node's address, which an original on that node may use.
  absl::StatusOr<Listing> NoteTakenNodes(absl::StatusOr<Listing> listing) {
    if (!listing.ok()) return listing;
    std::set<std::string> changed;
    AddChangedServices(noted_, *listing, &changed);
    const std::scoped_lock lock(mutex_);
    std::erase_if(taken_nodes_, [&changed](const auto& taken) { return changed.contains(taken.second); });
    Listing part = PartOf(*listing, changed);
    part.ForEach([this](const Instance& instance) {
      if (instance.is_original() && instance.node.starts_with(kCopyPrefix))
        taken_nodes_.emplace(absl::AsciiStrToLower(instance.node), absl::AsciiStrToLower(instance.service));
    });
    for (const std::string& name : changed) noted_.services.erase(name);
    noted_.services.merge(part.services);
    return listing;
  }

  bool IsTaken(const std::string& node) {
    const std::scoped_lock lock(mutex_);
    return taken_nodes_.contains(absl::AsciiStrToLower(node));
  }

  // The removal of an empty node must not overtake a registration on it.
  std::mutex& LockOfNode(const std::string& node) {
    return node_locks_[std::hash<std::string>()(node) % node_locks_.size()];
  }

  ConsulReader reader_;
  Listing noted_;  // by NoteTakenNodes()
  std::array<std::mutex, 64> node_locks_;
  std::mutex mutex_;
  std::multimap<std::string, std::string> taken_nodes_;  // each with a service on it, both in lower case
};

}  // namespace

std::unique_ptr<Registry> ConsulRegistry(std::unique_ptr<Servers> servers, bool is_cairn,
                                         const Selection& selection) {
  return std::make_unique<Consul>(std::move(servers), is_cairn, selection);
}

}  // namespace cairn::client::bridge
