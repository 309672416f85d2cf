#include "server/services/config/difference.h"

#include <algorithm>
#include <tuple>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/services/config/limits.h"
#include "storage/tables/config/content.h"

namespace cairn::server {

using cairn::v1::ConfigItem;

namespace {

constexpr size_t kNamedInSummary = 20;

std::string_view KeyOfItem(const ConfigItem* item) { return item->key(); }

// Visits the two items of each key, unless they are one object. Either may be null. It reads no shared item.
void VisitUnshared(const Candidate& before, const Candidate& after,
                   absl::FunctionRef<void(const ConfigItem* former, const ConfigItem* item)> visit) {
  auto old = before.items().begin(), next = after.items().begin();
  const auto old_end = before.items().end(), end = after.items().end();
  while (true) {
    std::tie(old, next) = std::mismatch(old, old_end, next, end);
    if (old == old_end && next == end) return;
    const ConfigItem *former = old == old_end ? nullptr : *old, *item = next == end ? nullptr : *next;
    const int order = former == nullptr || item == nullptr ? 0 : former->key().compare(item->key());
    if (order > 0) former = nullptr;
    if (order < 0) item = nullptr;
    if (former != nullptr) ++old;
    if (item != nullptr) ++next;
    visit(former, item);
  }
}

}  // namespace

bool SameParents(const std::vector<cairn::v1::ConfigParent>& a,
                 const std::vector<cairn::v1::ConfigParent>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& x, const auto& y) {
    return x.namespace_() == y.namespace_() && x.release() == y.release();
  });
}

const ConfigItem* Candidate::Find(std::string_view key) const {
  const auto found = std::ranges::lower_bound(items_, key, {}, KeyOfItem);
  return found == items_.end() || KeyOfItem(*found) != key ? nullptr : *found;
}

void Candidate::Change(const std::map<std::string_view, Item>& changes) {
  const std::vector<Item> before = std::exchange(items_, {});
  items_.reserve(before.size() + changes.size());
  auto next = before.begin();
  for (const auto& [key, item] : changes) {
    const auto place = std::ranges::lower_bound(next, before.end(), key, {}, KeyOfItem);
    items_.insert(items_.end(), next, place);
    next = place;
    if (next != before.end() && KeyOfItem(*next) == key) bytes_ -= storage::BytesOf(**next++);
    if (item == nullptr) continue;
    items_.push_back(item);
    bytes_ += storage::BytesOf(*item);
  }
  items_.insert(items_.end(), next, before.end());
}

void Candidate::Append(const internal::ConfigPart& part, size_t bytes) {
  items_.insert(items_.end(), part.items().pointer_begin(), part.items().pointer_end());
  bytes_ += bytes;
}

Candidate CandidateOf(const ReleaseContent* content, const ReleaseContent* except) {
  Candidate candidate;
  if (content == nullptr) return candidate;
  absl::flat_hash_set<const internal::ConfigPart*> shared;
  for (size_t at = 0; except != nullptr && at < except->parts.size(); ++at)
    shared.insert(except->parts[at].get());
  for (size_t at = 0; at < content->parts.size(); ++at) {
    if (!shared.contains(content->parts[at].get()))
      candidate.Append(*content->parts[at], content->record->parts(static_cast<int>(at)).bytes());
  }
  candidate.parents.assign(content->record->parents().begin(), content->record->parents().end());
  if (content->schema != nullptr) {
    candidate.schema = content->schema->schema();
    candidate.nested_schema = content->schema->nested_schema();
  }
  return candidate;
}

std::vector<std::pair<const ConfigItem*, const ConfigItem*>> ReplacedItems(const Candidate& before,
                                                                           const Candidate& after) {
  std::vector<std::pair<const ConfigItem*, const ConfigItem*>> replaced;
  VisitUnshared(before, after, [&replaced](const ConfigItem* former, const ConfigItem* item) {
    if (item != nullptr) replaced.emplace_back(former, item);
  });
  return replaced;
}

Candidate Edited(const Candidate& before, const cairn::v1::ConfigEdit& edit) {
  Candidate after = edit.clear() ? Candidate() : before;
  after.parents = before.parents;
  after.schema = before.schema;
  after.nested_schema = before.nested_schema;
  std::map<std::string_view, const ConfigItem*> changes;
  for (const std::string& key : edit.remove()) changes[key] = nullptr;
  for (const ConfigItem& item : edit.set()) changes[item.key()] = &item;
  after.Change(changes);
  if (edit.has_parents()) {
    after.parents.assign(edit.parents().parents().begin(), edit.parents().parents().end());
  }
  if (edit.has_schema()) {
    after.schema = edit.schema();
    after.nested_schema = false;
  }
  return after;
}

cairn::v1::ConfigEdit EditBetween(const Candidate& before, const Candidate& after) {
  cairn::v1::ConfigEdit edit;
  VisitUnshared(before, after, [&edit](const ConfigItem* former, const ConfigItem* item) {
    if (item == nullptr) {
      edit.add_remove(former->key());
    } else if (former == nullptr || !storage::SameItem(*former, *item)) {
      *edit.add_set() = *item;
    }
  });
  edit.mutable_parents()->mutable_parents()->Assign(after.parents.begin(), after.parents.end());
  if (before.schema != after.schema || before.nested_schema != after.nested_schema)
    edit.set_schema(after.schema);
  return edit;
}

void AddDifference(const Candidate& before, const Candidate& after, cairn::v1::ConfigDiff* diff) {
  diff->set_schema_changed(before.schema != after.schema || before.nested_schema != after.nested_schema);
  diff->set_parents_changed(!SameParents(before.parents, after.parents));
  size_t bytes = 0;
  VisitUnshared(before, after, [&](const ConfigItem* from, const ConfigItem* to) {
    if (from != nullptr && to != nullptr && storage::SameItem(*from, *to)) return;
    bytes += (from == nullptr ? 0 : storage::BytesOf(*from)) + (to == nullptr ? 0 : storage::BytesOf(*to));
    if (bytes > config_limits::kDiffBytes) return diff->set_more(true);
    cairn::v1::ConfigItemChange* change = diff->add_items();
    change->set_key((from == nullptr ? to : from)->key());
    if (from != nullptr) *change->mutable_before() = *from;
    if (to != nullptr) *change->mutable_after() = *to;
  });
}

void AddDifference(const ReleaseContent* before, const ReleaseContent* after, cairn::v1::ConfigDiff* diff) {
  AddDifference(CandidateOf(before, after), CandidateOf(after, before), diff);
}

std::string SummaryOf(const cairn::v1::ConfigDiff& diff) {
  std::vector<std::string> changed, added, removed;
  size_t named = 0;
  for (const cairn::v1::ConfigItemChange& change : diff.items()) {
    if (++named > kNamedInSummary) break;
    (!change.has_before() ? added : !change.has_after() ? removed : changed).push_back(change.key());
  }
  std::vector<std::string> parts;
  if (!changed.empty()) parts.push_back("changed " + absl::StrJoin(changed, ", "));
  if (!added.empty()) parts.push_back("added " + absl::StrJoin(added, ", "));
  if (!removed.empty()) parts.push_back("removed " + absl::StrJoin(removed, ", "));
  const size_t all = static_cast<size_t>(diff.items_size());
  if (all > kNamedInSummary) parts.push_back(absl::StrCat(all - kNamedInSummary, " more items"));
  if (diff.schema_changed()) parts.push_back("another schema");
  if (diff.parents_changed()) parts.push_back("other parents");
  return parts.empty() ? "nothing differs" : absl::StrJoin(parts, "; ");
}

}  // namespace cairn::server
