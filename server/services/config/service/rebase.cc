#include "server/services/config/service/rebase.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/message_text.h"
#include "server/services/config/warnings.h"
#include "storage/tables/config/content.h"

namespace cairn::server {
namespace {

class Rebaser {
 public:
  Rebaser(const v1::ConfigEdit& drafted, const std::optional<Candidate>& base, const Candidate& current,
          const v1::RebaseDraftRequest& request, ValueOfSecret value_of)
      : drafted_(drafted),
        knows_base_(base.has_value()),
        base_(base.value_or(Candidate())),
        draft_(Edited(base_, drafted)),
        current_(current),
        request_(request),
        value_of_(value_of) {}

  absl::StatusOr<v1::ConfigEdit> Run(v1::ConfigDiff* conflicts) {
    for (const std::string& key : request_.keep()) choices_[key] = v1::REBASE_CHOICE_KEEP;
    for (const std::string& key : request_.drop()) {
      if (choices_.emplace(key, v1::REBASE_CHOICE_DROP).first->second != v1::REBASE_CHOICE_DROP)
        return absl::InvalidArgumentError(absl::StrCat("keep or drop ", QuotedInMessage(key), ", not both"));
    }
    for (const std::string_view key : EditedKeys()) MoveItem(key);
    Candidate theirs, ours;
    theirs.Change(theirs_);
    ours.Change(ours_);
    AddDifference(theirs, ours, conflicts);
    for (v1::ConfigItemChange& conflict : *conflicts->mutable_items()) {
      if (!conflict.has_after() || !HasBecomeSecret(conflict.after())) continue;
      conflict.mutable_after()->set_secret(true);
      conflict.mutable_after()->clear_value();
    }
    if (drafted_.has_schema() &&
        Stays(&Candidate::schema, std::equal_to<>(), "the schema", &schema_conflicts_))
      edit_.set_schema(drafted_.schema());
    if (drafted_.has_parents() && Stays(&Candidate::parents, SameParents, "the parents", &parents_conflict_))
      *edit_.mutable_parents() = drafted_.parents();
    if (drafted_.has_guard()) *edit_.mutable_guard() = drafted_.guard();  // No release has one.
    conflicts->set_schema_changed(schema_conflicts_);
    conflicts->set_parents_changed(parents_conflict_);

    if (!choices_.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("item ", QuotedInMessage(choices_.begin()->first),
                                                     " has no conflict: name only the items that have one"));
    }
    if (!open_keys_.empty()) open_parts_.insert(open_parts_.begin(), KeysInMessage(open_keys_));
    if (open_parts_.empty() || request_.dry_run()) return edit_;
    return absl::AbortedError(absl::StrCat(
        request_.namespace_(), ": both the draft and a later release have changed ",
        absl::StrJoin(open_parts_, " and "), ". Choose for each whether the draft keeps or drops its edit"));
  }

 private:
  std::set<std::string_view> EditedKeys() const {
    std::set<std::string_view> keys(drafted_.remove().begin(), drafted_.remove().end());
    for (const v1::ConfigItem& item : drafted_.set()) keys.insert(item.key());
    if (drafted_.clear()) {
      for (const v1::ConfigItem* item : (knows_base_ ? base_ : current_).items()) keys.insert(item->key());
    }
    return keys;
  }

  // Null is a missing item. A new key for secrets changes no item.
  bool IsSame(const v1::ConfigItem* a, const v1::ConfigItem* b) const {
    if (a == nullptr || b == nullptr) return a == b;
    if (storage::SameItem(*a, *b)) return true;
    if (!a->secret() || !b->secret() || a->format() != b->format() ||
        !std::ranges::equal(a->literal_dots(), b->literal_dots()))
      return false;
    const absl::StatusOr<std::string> value = value_of_(*a);
    return value.ok() && value == value_of_(*b);
  }

  void MoveItem(std::string_view key) {
    const v1::ConfigItem* was = base_.Find(key);
    const v1::ConfigItem* ours = draft_.Find(key);
    const v1::ConfigItem* theirs = current_.Find(key);
    // An edit that equals the base counts too, because its author may want to revert a later release.
    if (IsSame(ours, theirs)) return;
    if (!IsSame(was, theirs)) {
      ours_[key] = ours;
      theirs_[key] = theirs;
      const auto named = choices_.extract(std::string(key));
      const v1::RebaseChoice choice = named.empty() ? request_.others() : named.mapped();
      if (choice != v1::REBASE_CHOICE_KEEP && choice != v1::REBASE_CHOICE_DROP) open_keys_.emplace_back(key);
      if (choice != v1::REBASE_CHOICE_KEEP) return;
    }
    if (ours == nullptr) return edit_.add_remove(std::string(key));
    v1::ConfigItem& item = *edit_.add_set() = *ours;
    if (HasBecomeSecret(item)) item.set_secret(true);
  }

  bool HasBecomeSecret(const v1::ConfigItem& ours) const {
    const v1::ConfigItem* was = base_.Find(ours.key());
    const v1::ConfigItem* theirs = current_.Find(ours.key());
    return !ours.hidden() && theirs != nullptr && theirs->secret() && (was == nullptr || !was->secret());
  }

  // Returns true if the draft keeps its change of the schema or of the parents.
  template <typename Part, typename Equal>
  bool Stays(Part Candidate::* part, Equal equal, const char* what, bool* conflicts) {
    if (equal(draft_.*part, current_.*part)) return false;
    *conflicts = !equal(base_.*part, current_.*part);
    if (!*conflicts || request_.others() == v1::REBASE_CHOICE_KEEP) return true;
    if (request_.others() != v1::REBASE_CHOICE_DROP) open_parts_.emplace_back(what);
    return false;
  }

  const v1::ConfigEdit& drafted_;
  const bool knows_base_;
  const Candidate base_;  // empty if it is not known
  const Candidate draft_;
  const Candidate& current_;
  const v1::RebaseDraftRequest& request_;
  const ValueOfSecret value_of_;
  std::map<std::string, v1::RebaseChoice> choices_;  // that no conflict has used yet
  v1::ConfigEdit edit_;
  std::map<std::string_view, const v1::ConfigItem*> ours_, theirs_;  // only the conflicting items
  bool schema_conflicts_ = false;
  bool parents_conflict_ = false;
  std::vector<std::string> open_keys_, open_parts_;
};

}  // namespace

absl::StatusOr<v1::ConfigEdit> RebaseEdit(const v1::ConfigEdit& drafted, const std::optional<Candidate>& base,
                                          const Candidate& current, const v1::RebaseDraftRequest& choices,
                                          ValueOfSecret value_of, v1::ConfigDiff* conflicts) {
  return Rebaser(drafted, base, current, choices, value_of).Run(conflicts);
}

absl::StatusOr<v1::ConfigEdit> WithoutEdits(const v1::ConfigEdit& drafted, const Candidate& current,
                                            const v1::RebaseDraftRequest& request, ValueOfSecret value_of) {
  // This turns `clear` into single removals.
  v1::ConfigDiff no_conflicts;
  absl::StatusOr<v1::ConfigEdit> edit = RebaseEdit(drafted, current, current, {}, value_of, &no_conflicts);
  if (!edit.ok()) return edit;
  for (const std::string& key : std::set(request.drop().begin(), request.drop().end())) {
    if (const auto set = std::ranges::find(edit->set(), key, &v1::ConfigItem::key);
        set != edit->set().end()) {
      edit->mutable_set()->erase(set);
    } else if (const auto removed = std::ranges::find(edit->remove(), key); removed != edit->remove().end()) {
      edit->mutable_remove()->erase(removed);
    } else {
      return absl::InvalidArgumentError(
          absl::StrCat("the draft does not change item ", QuotedInMessage(key)));
    }
  }
  return edit;
}

}  // namespace cairn::server
