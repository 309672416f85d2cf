#include "server/api/consul/keys/key_json.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "common/check.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {

JsonWriter& WriteConsulKey(const internal::ConsulEntry& entry, JsonWriter& json) {
  json.Open(R"({"LockIndex":)").Number(entry.lock_index()).Open(R"("Key":)").String(entry.key());
  json.Open(R"("Flags":)").Number(entry.flags()).Open(R"("Value":)");
  entry.value().empty() ? json.Null() : json.Base64(entry.value());
  if (!entry.session().empty()) json.Name("Session").String(entry.session());
  json.Open(R"("CreateIndex":)").Number(entry.create_index());
  return json.Open(R"("ModifyIndex":)").Number(entry.modify_index()).EndObject();
}

void VisitConsulKeys(const std::vector<ConsulRow>& rows,
                     absl::FunctionRef<void(const internal::ConsulEntry&)> visit) {
  std::map<std::string_view, const storage::TableValue*> marks;
  for (const ConsulRow& row : rows) {
    if (row.space == storage::Space::kSystem) marks.emplace(row.key, &row.value);
  }
  internal::ConsulEntry entry;  // kept for its memory
  for (const ConsulRow& row : rows) {
    if (row.space != storage::Space::kEtcd) continue;
    entry.Clear();
    entry.set_key(row.key);
    entry.set_value(*row.value.bytes);
    entry.set_create_index(row.value.create_revision.value());
    entry.set_modify_index(row.value.mod_revision.value());
    const auto mark = marks.empty() ? marks.end() : marks.find(storage::ConsulMarkKey(row.key));
    if (mark != marks.end()) {
      internal::ConsulKeyMark parsed;
      CAIRN_CHECK(parsed.ParseFromString(*mark->second->bytes)) << "a stored mark of a key does not parse";
      entry.set_flags(parsed.flags());
      entry.set_lock_index(parsed.lock_index());
      entry.set_session(parsed.session());
      entry.set_modify_index(std::max(entry.modify_index(), mark->second->mod_revision.value()));
    }
    visit(entry);
  }
}

}  // namespace cairn::server
