#include "server/api/consul/catalog/entry_list.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

// Small lists of one service must not push out each other's group, so a group has all services.
std::string KindOfParts(const ConsulView& view, std::string_view kind) {
  return absl::StrCat(view.rebuilds, " ", kind.size(), " ", std::string(kind), view.filter.text());
}

}  // namespace

EntryList::EntryList(const ConsulView& view, std::string_view kind, bool shows_node)
    : view_(view), shows_node_(shows_node), group_(view.parts.GroupOf(KindOfParts(view, kind))) {}

RenderedParts::Text EntryList::PartOf(const v1::Instance& instance, Render render) {
  RenderedParts::Revisions revisions = {instance.mod_revision(), 0, 0};
  // The count shows the removal of one among several records.
  const auto note_record = [&revisions](const v1::Instance& record) {
    revisions[1] = std::max(revisions[1], record.mod_revision());
    ++revisions[2];
    return true;
  };
  if (shows_node_) {
    const std::string node = NodeOf(instance);
    view_.registry.VisitNode(kConsulNodes, node, std::ref(note_record));
    view_.registry.Visit({kConsulNodes, node}, std::ref(note_record));
  }
  // The caller's own node is no stored instance, so the address belongs to the name.
  name_.clear();
  for (const std::string* field :
       {&instance.namespace_(), &instance.service(), &instance.id(), &instance.address()})
    name_.append(*field).push_back('\0');
  return view_.parts.Get(*group_, name_, revisions, [&] {
    std::string text;
    for (const ConsulJson& entry : render()) {
      if (view_.filter.Takes(entry)) absl::StrAppend(&text, text.empty() ? "" : ",", ConsulText(entry));
    }
    return text;
  });
}

void EntryList::Add(RenderedParts::Text part) {
  if (!part->empty()) parts_.push_back(std::move(part));
}

void EntryList::Add(EntryList other) {
  for (RenderedParts::Text& part : other.parts_) parts_.push_back(std::move(part));
}

HttpResponse EntryList::Answer() const {
  size_t bytes = parts_.size() + 2;
  for (const RenderedParts::Text& part : parts_) bytes += part->size();
  std::string list;
  list.reserve(bytes);
  for (const RenderedParts::Text& part : parts_) list.append(list.empty() ? "[" : ",").append(*part);
  list.append(list.empty() ? "[]" : "]");
  return ConsulAnswerOfText(std::move(list));
}

std::vector<ConsulJson> OneEntry(ConsulJson entry) {
  std::vector<ConsulJson> entries;
  entries.push_back(std::move(entry));
  return entries;
}

}  // namespace cairn::server
