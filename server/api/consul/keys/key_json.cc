#include "server/api/consul/keys/key_json.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/api/consul/shared/consul_query.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {

void AppendKeyJson(const internal::ConsulEntry& entry, std::string* out) {
  absl::StrAppend(out, R"({"LockIndex":)", entry.lock_index(), R"(,"Key":)");
  AppendConsulString(entry.key(), out);
  const char* quote = entry.value().empty() ? "" : "\"";
  absl::StrAppend(out, R"(,"Flags":)", entry.flags(), R"(,"Value":)", quote,
                  entry.value().empty() ? "null" : absl::Base64Escape(entry.value()), quote);
  if (!entry.session().empty()) {
    out->append(R"(,"Session":)");
    AppendConsulString(entry.session(), out);
  }
  absl::StrAppend(out, R"(,"CreateIndex":)", entry.create_index(), R"(,"ModifyIndex":)", entry.modify_index(),
                  "}");
}

std::vector<internal::ConsulEntry> EntriesOf(const std::vector<ConsulRow>& rows) {
  std::map<std::string_view, const storage::TableValue*> marks;
  for (const ConsulRow& row : rows) {
    if (row.space == storage::Space::kSystem) marks.emplace(row.key, &row.value);
  }
  std::vector<internal::ConsulEntry> entries;
  entries.reserve(rows.size() - marks.size());
  for (const ConsulRow& row : rows) {
    if (row.space != storage::Space::kEtcd) continue;
    internal::ConsulEntry& entry = entries.emplace_back();
    entry.set_key(row.key);
    entry.set_value(*row.value.bytes);
    entry.set_create_index(row.value.create_revision.value());
    entry.set_modify_index(row.value.mod_revision.value());
    if (marks.empty()) continue;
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
