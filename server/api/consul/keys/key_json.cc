#include "server/api/consul/keys/key_json.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/check.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {

ConsulJson KeyJson(const internal::ConsulEntry& entry) {
  ConsulJson json = {
      {"LockIndex", entry.lock_index()}, {"Key", entry.key()}, {"Flags", entry.flags()}, {"Value", nullptr}};
  if (!entry.value().empty()) json["Value"] = absl::Base64Escape(entry.value());
  if (!entry.session().empty()) json["Session"] = entry.session();
  json["CreateIndex"] = entry.create_index();
  json["ModifyIndex"] = entry.modify_index();
  return json;
}

std::vector<internal::ConsulEntry> EntriesOf(const std::vector<ConsulRow>& rows) {
  std::map<std::string_view, const storage::TableValue*> marks;
  for (const ConsulRow& row : rows) {
    if (row.space == storage::Space::kSystem) marks.emplace(row.key, &row.value);
  }
  std::vector<internal::ConsulEntry> entries;
  for (const ConsulRow& row : rows) {
    if (row.space != storage::Space::kEtcd) continue;
    internal::ConsulEntry& entry = entries.emplace_back();
    entry.set_key(row.key);
    entry.set_value(*row.value.bytes);
    entry.set_create_index(row.value.create_revision.value());
    entry.set_modify_index(row.value.mod_revision.value());
    const auto mark = marks.find(storage::ConsulMarkKey(row.key));
    if (mark == marks.end()) continue;
    internal::ConsulKeyMark parsed;
    CAIRN_CHECK(parsed.ParseFromString(*mark->second->bytes)) << "a stored mark of a key does not parse";
    entry.set_flags(parsed.flags());
    entry.set_lock_index(parsed.lock_index());
    entry.set_session(parsed.session());
    entry.set_modify_index(std::max(entry.modify_index(), mark->second->mod_revision.value()));
  }
  return entries;
}

}  // namespace cairn::server
