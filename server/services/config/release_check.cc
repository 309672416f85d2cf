#include "server/services/config/release_check.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/formats/spring_profiles.h"
#include "common/message_text.h"
#include "common/refused_part.h"
#include "nlohmann/json.hpp"
#include "server/services/config/documents.h"
#include "server/services/config/schema/exact_number.h"
#include "server/services/config/schema/json_schema.h"
#include "server/services/config/schema/key_parts.h"
#include "server/services/config/schema/key_schemas.h"
#include "server/services/config/schema/schema_check.h"
#include "server/services/config/schema/schema_view.h"
#include "server/services/config/validation.h"

namespace cairn::server {

using cairn::v1::ConfigItem;
using nlohmann::json;

namespace {

using ItemList = std::vector<const ConfigItem*>;
using SchemaOrStatus = absl::StatusOr<std::unique_ptr<const JsonSchema>>;

absl::StatusOr<json> ReadExactly(cairn::v1::ConfigFormat format, std::string_view text, bool is_stored,
                                 formats::AliasBudget* aliases = nullptr) {
  const bool is_json = format == cairn::v1::CONFIG_FORMAT_JSON;
  // Stored JSON has passed the limits already.
  if (is_json && is_stored) {
    if (std::optional<json> exact = ParseWithExactNumbers(text)) return *std::move(exact);
  }
  absl::StatusOr<json> document =
      is_stored ? ParseStoredDocument(format, text, aliases) : ParseDocument(format, text, aliases);
  if (is_json && document.ok()) {
    if (std::optional<json> exact = ParseWithExactNumbers(text)) return *std::move(exact);
  }
  return document;
}

SchemaOrStatus ReadSchemaText(std::string_view text, bool is_stored, bool as_draft_7 = false) {
  absl::StatusOr<json> document = ReadExactly(cairn::v1::CONFIG_FORMAT_JSON, text, is_stored);
  if (!document.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("the schema ", document.status().message()));
  }
  if (as_draft_7 && document->is_object()) (*document)["$schema"] = "http://json-schema.org/draft-07/schema#";
  return JsonSchema::Read(*document, is_stored);
}

// Its value satisfies every schema.
ViewedItem BlankItem(const ConfigItem& item) {
  return {item.key(),
          {item.literal_dots().begin(), item.literal_dots().end()},
          json(json::value_t::discarded),
          item.hidden()};
}

std::vector<ViewedItem> BlankItems(const ItemList& items) {
  std::vector<ViewedItem> blanks;
  blanks.reserve(items.size());
  for (const ConfigItem* item : items) blanks.push_back(BlankItem(*item));
  return blanks;
}

// Items are blank if they are encrypted, stored and unreadable, or in `blank`.
absl::StatusOr<SchemaView> ViewRelease(const JsonSchema& schema, const ItemList& items, bool nests,
                                       const std::set<const ConfigItem*>& blank = {}) {
  std::vector<ViewedItem> viewed;
  viewed.reserve(items.size());
  formats::AliasBudget aliases;
  for (const ConfigItem* item : items) {
    ViewedItem& added = viewed.emplace_back(BlankItem(*item));
    if (item->hidden() || item->has_ciphertext() || blank.contains(item)) continue;
    const bool is_stored = item->release() != 0;
    absl::StatusOr<json> value = ReadExactly(item->format(), item->value(), is_stored, &aliases);
    if (aliases.exhausted()) return absl::FailedPreconditionError(TooManyAliases());
    if (!value.ok() && !is_stored) return CheckWellFormed(*item);
    if (value.ok()) added.value = *std::move(value);
  }
  return ViewItems(schema, std::move(viewed), nests);
}

void WarnIfUnmatched(const SchemaView& view, const ItemList& items, std::vector<std::string>* warnings) {
  if (view.matched > 0) return;
  const auto example =
      std::find_if(items.begin(), items.end(), [](const ConfigItem* item) { return !item->hidden(); });
  warnings->push_back(
      example == items.end()
          ? "the schema matches no item, because the namespace has no items of its own"
          : absl::StrCat("the schema matches no item: compare its properties with keys such as ",
                         QuotedInMessage((*example)->key())));
}

// A refusal names the item that holds the first problem. Of two such keys, the longer one is nearer.
absl::Status CheckView(const JsonSchema& schema, const SchemaView& view, const ItemList& items) {
  SchemaFaults faults;
  absl::Status status = CheckDocument(schema, view.document, &faults);
  if (faults.first_path.empty()) return status;
  std::string key;
  for (const ConfigItem* item : items) {
    std::string path;
    for (const KeyPart& part : SplitKey(item->key(), kMaxDocumentDepth)) path += part.name + ".";
    const bool holds_it =
        faults.first_path.starts_with(path) || faults.first_path.starts_with(item->key() + ".");
    if (holds_it && item->key().size() > key.size()) key = item->key();
  }
  return key.empty() ? status : Refusing(kItemPart + key, status);
}

// Checks what Spring makes of the later documents of `file`, which is one of `items`. A fault passes if it
// stays while the file is blank too.
absl::Status CheckSpringMerges(const JsonSchema& schema, bool nests, const ItemList& items,
                               const ConfigItem& file) {
  if (!formats::IsSpringFile(file.key()) || file.has_ciphertext()) return absl::OkStatus();
  const auto check = [&](json value, SchemaFaults* faults) {
    std::vector<ViewedItem> viewed = BlankItems(items);
    viewed[static_cast<size_t>(std::ranges::find(items, &file) - items.begin())].value = std::move(value);
    const absl::StatusOr<SchemaView> view = ViewItems(schema, std::move(viewed), nests);
    return view.ok() ? CheckDocument(schema, view->document, faults) : view.status();
  };
  return Refusing(
      kItemPart + file.key(), VisitSpringMerges(file, [&](const std::string& condition, json merged) {
        SchemaFaults faults;
        const absl::Status status = check(std::move(merged), &faults);
        if (status.ok() ||
            (!faults.names.contains(file.key()) && !check(json(json::value_t::discarded), nullptr).ok()))
          return absl::OkStatus();
        return absl::Status(
            status.code(),
            absl::StrCat("with the later documents of ", file.key(),
                         condition.empty() || file.secret() ? "" : " for " + QuotedInMessage(condition), ", ",
                         status.message()));
      }));
}

// Any other value, and a hidden item, can change where the view puts its neighbours.
std::optional<json> ScalarOf(const ConfigItem& item) {
  if (item.hidden() || item.secret() || formats::IsSpringFile(item.key())) return std::nullopt;
  formats::AliasBudget aliases;
  absl::StatusOr<json> value =
      ReadExactly(item.format(), item.value(), /*is_stored=*/item.release() != 0, &aliases);
  if (!value.ok() || value->is_structured() || value->is_null() || value->is_discarded()) return std::nullopt;
  return std::make_optional<json>(*std::move(value));
}

// True if the release differs from the accepted one only in a few values, which no rule can tell from the
// former ones.
bool KeepsVerdict(const JsonSchema& schema, const ReleaseToCheck& release) {
  constexpr int kMostValues = 8;
  if (!release.trusts_accepted || release.schema_is_new || release.items.size() != release.accepted.size())
    return false;
  int values = 0;
  for (size_t at = 0; at < release.items.size(); ++at) {
    const ConfigItem *former = release.accepted[at], *item = release.items[at];
    if (former == item) continue;
    if (++values > kMostValues || former->key() != item->key() ||
        !std::ranges::equal(former->literal_dots(), item->literal_dots()))
      return false;
    const std::optional<json> before = ScalarOf(*former), after = ScalarOf(*item);
    if (!before.has_value() || !after.has_value()) return false;
    const auto schemas = SchemasOfKey(schema, item->key());
    if (!schemas.has_value() || !CanReplace(*schemas, *before, *after)) return false;
  }
  return true;
}

absl::Status CheckNested(const ReleaseToCheck& release, std::vector<std::string>* warnings) {
  const SchemaOrStatus schema = ReadSchemaText(release.schema, !release.schema_is_new);
  if (!schema.ok()) return schema.status();
  if (KeepsVerdict(**schema, release)) return absl::OkStatus();
  const absl::StatusOr<SchemaView> view = ViewRelease(**schema, release.items, /*nests=*/true);
  if (!view.ok()) return view.status();
  if (release.schema_is_new) WarnIfUnmatched(*view, release.items, warnings);
  absl::Status status = CheckView(**schema, *view, release.items);
  for (const ConfigItem* item : release.items) {
    if (status.ok() &&
        (release.schema_is_new || item->release() == 0 || release.restored_keys.contains(item->key())))
      status = CheckSpringMerges(**schema, /*nests=*/true, release.items, *item);
  }
  return status;
}

// --- Inherited items ---

absl::StatusOr<ItemList> NamedItems(const JsonSchema& schema, bool nests, ItemList items) {
  const absl::StatusOr<SchemaView> view = ViewItems(schema, BlankItems(items), nests, /*lists_named=*/true);
  if (!view.ok()) return view.status();
  const std::set<std::string_view> named(view->named.begin(), view->named.end());
  std::erase_if(items, [&named](const ConfigItem* item) { return !named.contains(item->key()); });
  return items;
}

// Returns the refusal that the values of `changed` cause. The values of `others` count for rules that span
// several keys, unless they break the schema by themselves.
absl::Status BlameChangedItems(const JsonSchema& schema, bool nests, const ItemList& changed,
                               const ItemList& others) {
  ItemList all = others;
  all.insert(all.end(), changed.begin(), changed.end());
  const auto check = [&](const ItemList& blank, SchemaFaults* faults = nullptr) {
    const absl::StatusOr<SchemaView> view = ViewRelease(schema, all, nests, {blank.begin(), blank.end()});
    return view.ok() ? CheckDocument(schema, view->document, faults) : view.status();
  };
  absl::Status status = check({});
  if (!status.ok() && !check(changed).ok()) {
    SchemaFaults with, without;
    status = check(others, &with);
    if (!check(all, &without).ok() && std::ranges::includes(without.names, with.names))
      status = absl::OkStatus();
  }
  for (const ConfigItem* item : changed) {
    if (status.ok()) status = CheckSpringMerges(schema, nests, all, *item);
  }
  return status;
}

// --- Flat schemas ---

void WarnAboutFlatSchema(const JsonSchema& schema, const ReleaseToCheck& release,
                         std::vector<std::string>* warnings) {
  const auto has_parts = [](const ConfigItem* item) {
    return item->key().find_first_of(".[") != std::string::npos;
  };
  if (std::none_of(release.items.begin(), release.items.end(), has_parts)) return;
  const absl::StatusOr<SchemaView> nested = ViewRelease(schema, release.items, /*nests=*/true);
  if (!nested.ok() || nested->nested_key.empty()) return;
  warnings->push_back(
      absl::StrCat("the schema does not check ", QuotedInMessage(nested->nested_key),
                   " as a nested value, because it was set below feature level 3: set the schema again"));
}

// Returns the keys of the YAML items that break the schema today although they passed it when they were
// stored.
std::set<std::string> ItemsReadDifferently(const JsonSchema& schema, const ItemList& accepted) {
  SchemaFaults faults;
  if (const absl::StatusOr<SchemaView> view = ViewRelease(schema, accepted, /*nests=*/false); view.ok()) {
    CheckDocument(schema, view->document, &faults).IgnoreError();
  }
  std::set<std::string> keys;
  for (const ConfigItem* item : accepted) {
    if (item->format() == cairn::v1::CONFIG_FORMAT_YAML && faults.names.contains(item->key()))
      keys.insert(item->key());
  }
  return keys;
}

// Uses the first release's check wherever that check can give an answer.
absl::Status CheckFlat(const ReleaseToCheck& release, std::vector<std::string>* warnings) {
  const SchemaOrStatus schema = ReadSchemaText(release.schema, /*is_stored=*/true, /*as_draft_7=*/true);
  if (!schema.ok()) return CheckAgainstSchema(release.schema, release.items);
  WarnAboutFlatSchema(**schema, release, warnings);
  absl::Status answer = CheckAgainstSchema(release.schema, release.items);
  // The first release's check takes an encrypted item for an empty one.
  const bool has_encrypted = std::ranges::any_of(release.items, &ConfigItem::has_ciphertext);
  if (answer.ok() && !has_encrypted) return answer;
  const std::set<std::string> excused = ItemsReadDifferently(**schema, release.accepted);
  std::set<const ConfigItem*> blank;
  for (const ConfigItem* item : release.items) {
    if (item->release() != 0 && excused.contains(item->key())) blank.insert(item);
  }
  const absl::StatusOr<SchemaView> view = ViewRelease(**schema, release.items, /*nests=*/false, blank);
  absl::Status today = view.ok() ? CheckView(**schema, *view, release.items) : view.status();
  // INVALID_ARGUMENT means that today's readers refuse an item or the schema.
  if (absl::IsInvalidArgument(answer) || !excused.empty() || has_encrypted) return today;
  return Refusing(RefusedPart(today).value_or(kWholeRelease), answer);
}

}  // namespace

absl::Status CheckEditedDocuments(const cairn::v1::ConfigEdit& edit) {
  if (absl::Status status = CheckDocuments(edit); !status.ok() || edit.schema().empty()) return status;
  return Refusing(kSchemaPart, ReadSchemaText(edit.schema(), /*is_stored=*/false).status());
}

absl::Status CheckInheritance(const InheritanceToCheck& inheritance) {
  const bool nests = inheritance.schema_is_nested;
  const SchemaOrStatus schema = ReadSchemaText(inheritance.schema, /*is_stored=*/true, /*as_draft_7=*/!nests);
  if (!schema.ok()) return absl::OkStatus();  // Only the first release's check can read this flat schema.
  const absl::StatusOr<ItemList> changed = NamedItems(**schema, nests, inheritance.changed);
  if (!changed.ok() || changed->empty()) return changed.status();
  absl::StatusOr<ItemList> others = NamedItems(**schema, nests, inheritance.kept);
  if (!others.ok()) return others.status();
  others->insert(others->end(), inheritance.own.begin(), inheritance.own.end());
  return BlameChangedItems(**schema, nests, *changed, *others);
}

absl::Status CheckRelease(const ReleaseToCheck& release, std::vector<std::string>* warnings) {
  return release.schema_is_nested ? CheckNested(release, warnings) : CheckFlat(release, warnings);
}

}  // namespace cairn::server
