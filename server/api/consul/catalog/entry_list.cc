#include "server/api/consul/catalog/entry_list.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

// Small lists of one service must not push out each other's group, so a group has all services.
std::string KindOfParts(const ConsulView& view, std::string_view kind, bool filters) {
  return absl::StrCat(view.rebuilds, " ", kind.size(), " ", std::string(kind),
                      filters ? view.filter.text() : "");
}

}  // namespace

EntryList::EntryList(const ConsulView& view, std::string_view kind, bool shows_node, bool filters)
    : view_(view), shows_node_(shows_node), filters_(filters), kind_(KindOfParts(view, kind, filters)) {}

RenderedParts::Text EntryList::PartOf(const v1::Instance& instance, Render render) {
  static const auto* const kNothing = new RenderedParts::Text(std::make_shared<const std::string>());
  if (view_.budget.is_exceeded) return *kNothing;
  RenderedParts::Revisions revisions = {instance.mod_revision(), 0, 0};
  // The count shows the removal of one among several records.
  const auto note_record = [&revisions](const v1::Instance& record) {
    revisions[1] = std::max(revisions[1], record.mod_revision());
    ++revisions[2];
    return true;
  };
  const RegistryScope records{kConsulNodes, shows_node_ ? NodeOf(instance) : ""};
  if (shows_node_) view_.registry.Visit(records, std::ref(note_record));
  // The caller's own node is no stored instance, so the address belongs to the name.
  name_.clear();
  for (const std::string* field :
       {&instance.namespace_(), &instance.service(), &instance.id(), &instance.address()})
    name_.append(*field).push_back('\0');
  if (group_ == nullptr) group_ = view_.parts.GroupOf(kind_);
  if (RenderedParts::Text known = view_.parts.Find(*group_, name_, revisions)) return known;
  if (shows_node_)
    view_.registry.Visit(records, [this](const v1::Instance& record) { return view_.MayWrite(record); });
  if (!view_.MayWrite(instance)) return *kNothing;
  std::string text;
  for (const ConsulJson& entry : render()) {
    if (!filters_ || view_.filter.Takes(entry))
      absl::StrAppend(&text, text.empty() ? "" : ",", ConsulText(entry));
  }
  return view_.parts.Keep(*group_, name_, revisions, std::move(text));
}

void EntryList::Add(RenderedParts::Text part) {
  if (!part->empty()) parts_.push_back(std::move(part));
}

void EntryList::Add(EntryList other) {
  for (RenderedParts::Text& part : other.parts_) parts_.push_back(std::move(part));
}

HttpResponse EntryList::Answer() const {
  if (view_.budget.is_exceeded) return {};
  size_t bytes = parts_.size() + 2;
  for (const RenderedParts::Text& part : parts_) bytes += part->size();
  JsonWriter json;
  json.Reserve(bytes);
  json.BeginList();
  for (const RenderedParts::Text& part : parts_) json.Raw(*part);
  return ConsulAnswerOfText(json.EndList().Take());
}

ServicesById ServicesWithIds(const ConsulView& view, const std::string& node) {
  absl::btree_map<std::string, absl::InlinedVector<const v1::Instance*, 1>> holders;
  for (const v1::Instance* service : VisibleServicesOf(view, node))
    holders[ServiceIdOf(*service)].push_back(service);
  EntryList list(view, "service", /*shows_node=*/false);
  ServicesById services;
  for (const auto& [id, of_id] : holders) {
    const auto add = [&, &id = id](const v1::Instance& one) {
      RenderedParts::Text text =
          list.PartOf(one, [&] { return OneEntry(AgentServiceJson(one, view.datacenter)); });
      if (!text->empty()) services[id] = std::move(text);
    };
    if (of_id.size() == 1) {
      add(*of_id.front());
      continue;
    }
    ConsulInstances rivals;
    for (const v1::Instance* one : of_id) rivals.push_back(*one);
    std::ranges::for_each(OnePerId(view, std::move(rivals)), add);
  }
  return services;
}

JsonWriter& WriteServices(const ServicesById& services, JsonWriter& json) {
  json.BeginObject();
  for (const auto& [id, text] : services) json.Name(id).Raw(*text);
  return json.EndObject();
}

std::vector<ConsulJson> OneEntry(ConsulJson entry) {
  std::vector<ConsulJson> entries;
  entries.push_back(std::move(entry));
  return entries;
}

}  // namespace cairn::server
