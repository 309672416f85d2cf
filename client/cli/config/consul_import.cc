#include "client/cli/config/consul_import.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/cli/config/namespace_import.h"
#include "client/cli/config/stored_items.h"
#include "client/terminal/text.h"
#include "common/config_files/import_export.h"

namespace cairn::client {
namespace {

std::vector<std::string> PatternsThatMatch(std::vector<std::string> patterns, const ConsulItems& source) {
  std::erase_if(patterns, [&source](const std::string& pattern) {
    return std::ranges::none_of(
        source.items, [&pattern](const auto& item) { return MatchesSecretPattern({pattern}, item.first); });
  });
  return patterns;
}

absl::StatusOr<ImportedNamespace> PlanNamespace(Session& session, const std::string& name,
                                                const ConsulItems& source, const ImportOptions& options) {
  ConfigClient config(session.client());
  const absl::StatusOr<StoredItems> known = ReadRelease(config, name, 0, /*reveal=*/false);
  const absl::StatusOr<StoredItems> effective =
      known.ok() && !source.items.empty() ? ReadEffective(config, name, {}, /*reveal=*/false) : known;
  if (!effective.ok()) {
    session.Note(absl::StrCat("stopped at ",
                              source.paths.empty() ? "" : Printable(source.paths.begin()->second) + " for ",
                              Printable(name), ": nothing is published"));
    return effective.status();
  }
  ConfigItems stored = known->items;
  // Consul has no keys for this namespace, so the import minds only what overrides the application's values.
  if (source.items.empty())
    std::erase_if(stored, [&source](const auto& item) { return !source.overridden.contains(item.first); });
  for (const auto& [key, item] : stored) {
    if (source.overridden.contains(key) && !source.items.contains(key) && (!options.replace || item.secret()))
      session.Note(absl::StrCat("warning: ", Printable(name), " keeps ", Printable(key),
                                ", which wins over the imported value",
                                item.secret() ? "" : ". --replace removes it"));
  }
  absl::StatusOr<ImportPlan> plan = PlanImportOf(source.items, stored, effective->items, options);
  if (!plan.ok()) return plan.status();
  if (!plan->blank_secrets.empty()) {
    session.Note(absl::StrCat("a secret needs a value, so the import leaves these keys of ", Printable(name),
                              " alone: ", Printable(absl::StrJoin(plan->blank_secrets, " "))));
  }
  ImportedNamespace target{std::move(plan->edit), source.paths, {}};
  target.answer.set_unchanged(target.edit.set().empty() && target.edit.remove().empty());
  target.answer.mutable_release()->set_number(known->release);
  return target;
}

}  // namespace

absl::StatusOr<KeyValues> ReadKeysOfCluster(Session& session, const std::string& prefix) {
  constexpr int64_t kKeysInPage = 500;
  const KeyRange range = PrefixRange(prefix);
  etcdserverpb::RangeRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_limit(kKeysInPage);
  KeyValues keys;
  while (true) {
    const absl::StatusOr<etcdserverpb::RangeResponse> page = session.client().Range(request);
    if (!page.ok()) return page.status();
    for (const auto& entry : page->kvs()) keys[entry.key()] = entry.value();
    if (!page->more() || page->kvs().empty()) return keys;
    if (request.revision() == 0) request.set_revision(page->header().revision());
    request.set_key(page->kvs().rbegin()->key() + '\0');
  }
}

absl::StatusOr<KeyValues> ReadKeysOfExport(Session& session, const std::string& file,
                                           const std::string& prefix) {
  constexpr size_t kExportBytes = 512 << 20;
  const absl::StatusOr<std::string> text = ReadTextInput(session, file, kExportBytes);
  if (!text.ok()) return text.status();
  absl::Status is_no_export = absl::InvalidArgumentError(
      absl::StrCat(file == "-" ? "standard input" : file,
                   " is no whole output of consul kv export, which is a JSON list with key and value"));
  const Json entries = Json::parse(*text, nullptr, /*allow_exceptions=*/false);
  if (!entries.is_array()) return is_no_export;
  KeyValues keys;
  for (const Json& entry : entries) {
    const auto key = entry.find("key"), encoded = entry.find("value");
    std::string value;
    if (key == entry.end() || encoded == entry.end() || !key->is_string() || !encoded->is_string() ||
        !absl::Base64Unescape(encoded->get<std::string>(), &value))
      return is_no_export;
    if (key->get<std::string>().starts_with(prefix)) keys[key->get<std::string>()] = std::move(value);
  }
  return keys;
}

int ImportConsulPlan(Session& session, const PublicationArguments& publication, const ConsulPlan& plan,
                     bool replace, const std::vector<std::string>& secret_patterns) {
  std::vector<std::string> unused = secret_patterns;
  ImportedNamespaces namespaces;
  // A wrong name is reported with its keys, so the namespaces that have keys come first.
  std::vector<std::pair<std::string, ConsulItems>> ordered(plan.namespaces.begin(), plan.namespaces.end());
  std::ranges::stable_partition(ordered, [](const auto& entry) { return !entry.second.items.empty(); });
  for (const auto& [rest, source] : ordered) {
    const ImportOptions options{FileFormat::kProperties, "", replace,
                                PatternsThatMatch(secret_patterns, source)};
    for (const std::string& pattern : options.secret_patterns) std::erase(unused, pattern);
    const std::string name = absl::StrCat(publication.name_space, "/", rest);
    absl::StatusOr<ImportedNamespace> target = PlanNamespace(session, name, source, options);
    if (!target.ok()) return session.Fail(target.status());
    if (!source.items.empty() || !target->answer.unchanged()) namespaces[name] = *std::move(target);
  }
  if (absl::Status status = CheckSecretPatterns(unused, {}); !status.ok()) return session.FailUsage(status);
  return PublishImport(session, publication, "KEYS", std::move(namespaces));
}

}  // namespace cairn::client
