// Writes a list of Consul's API from rendered parts. A part has the entries of one instance that the
// request's filter takes.
//
// Thread safety: none; made for one answer.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_ENTRY_LIST_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_ENTRY_LIST_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "common/json_writer.h"
#include "server/api/consul/catalog/read_view.h"

namespace cairn::server {

class EntryList {
 public:
  // The entries may depend on the kind, on their instance, and with `shows_node` on the record of its node.
  // `view` is borrowed.
  EntryList(const ConsulView& view, std::string_view kind, bool shows_node, bool filters = true);

  using Render = absl::FunctionRef<std::vector<ConsulJson>()>;
  // Empty if the filter takes no entry, or the view's budget is exceeded.
  RenderedParts::Text PartOf(const v1::Instance& instance, Render render);
  void Add(RenderedParts::Text part);
  void Add(const v1::Instance& instance, Render render) { Add(PartOf(instance, render)); }
  // Moves the other list's parts to the end of this one.
  void Add(EntryList other);
  HttpResponse Answer() const;

 private:
  const ConsulView& view_;
  const bool shows_node_, filters_;
  const std::string kind_;
  std::shared_ptr<RenderedParts::Group>
      group_;         // set at the first part, so that an unused list pushes no group out
  std::string name_;  // kept for its memory
  std::vector<RenderedParts::Text> parts_;
};

// The node's services that the filter takes, each as an entry of agent/services.
using ServicesById = absl::btree_map<std::string, RenderedParts::Text>;
ServicesById ServicesWithIds(const ConsulView& view, const std::string& node);
JsonWriter& WriteServices(const ServicesById& services, JsonWriter& json);

// A list in braces would copy the entry.
std::vector<ConsulJson> OneEntry(ConsulJson entry);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_ENTRY_LIST_H_
