#include "storage/tables/config/publication.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/deletion.h"
#include "storage/tables/config/limits.h"
#include "storage/tables/config/protection.h"
#include "storage/tables/config/rollout_rules.h"

namespace cairn::storage {

using cairn::internal::ConfigDraftItem;
using cairn::internal::ConfigDraftRecord;
using cairn::internal::ConfigHead;
using cairn::internal::ConfigPart;
using cairn::internal::ConfigPartRef;
using cairn::internal::ConfigPublication;
using cairn::internal::ConfigReleaseRecord;
using cairn::internal::ConfigResult;
using cairn::v1::ConfigParent;

namespace {

using Parents = google::protobuf::RepeatedPtrField<ConfigParent>;
using Pin = std::pair<std::string, uint64_t>;

bool SameParents(const Parents& a, const Parents& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const ConfigParent& x, const ConfigParent& y) {
    return x.namespace_() == y.namespace_() && x.release() == y.release();
  });
}

std::set<uint64_t> PartsOf(const ConfigReleaseRecord& release) {
  std::set<uint64_t> parts;
  for (const ConfigPartRef& ref : release.parts()) parts.insert(ref.id());
  if (release.schema_part() != 0) parts.insert(release.schema_part());
  return parts;
}

std::set<uint64_t> SecretKeysOf(const ConfigReleaseRecord& release) {
  std::set<uint64_t> keys;
  for (const ConfigPartRef& ref : release.parts())
    keys.insert(ref.secret_keys().begin(), ref.secret_keys().end());
  return keys;
}

void NoteSecretKeys(const ConfigReleaseRecord& newest, ConfigHead* head) {
  auto& used = *head->mutable_secret_keys();
  for (const uint64_t id : SecretKeysOf(newest)) {
    const auto known =
        std::find_if(used.begin(), used.end(), [id](const auto& key) { return key.id() == id; });
    ConfigHead::SecretKey& key = known == used.end() ? *used.Add() : *known;
    key.set_id(id);
    key.set_newest_release(newest.number());
  }
}

void ForgetSecretKeysOfDropped(ConfigHead* head) {
  auto& used = *head->mutable_secret_keys();
  const auto is_unused = [head](const auto& key) { return key.newest_release() < head->oldest(); };
  used.erase(std::remove_if(used.begin(), used.end(), is_unused), used.end());
}

// What a namespace with this head depends on: its parents, those of a rollout's target, and those of releases
// that are pinned. Number 0: whichever release is current.
struct Dependencies {
  std::set<Pin> releases;
  std::set<std::string> namespaces;
};

Dependencies DependenciesOf(const ConfigHead& head, const ConfigTables& tables) {
  Dependencies found;
  std::deque<ConfigParent> to_see(head.parents().begin(), head.parents().end());
  to_see.insert(to_see.end(), head.target_parents().begin(), head.target_parents().end());
  for (; !to_see.empty(); to_see.pop_front()) {
    const ConfigParent parent = to_see.front();
    found.namespaces.insert(parent.namespace_());
    if (!found.releases.emplace(parent.namespace_(), parent.release()).second || parent.release() == 0)
      continue;
    const auto pinned = tables.ReleaseOf(parent.namespace_(), parent.release());
    if (pinned.has_value()) to_see.insert(to_see.end(), pinned->parents().begin(), pinned->parents().end());
  }
  return found;
}

void MoveDependencies(const Dependencies& before, const Dependencies& after, ConfigTables* tables) {
  const auto each = [](const auto& these, const auto& others, auto change) {
    for (const auto& one : these) {
      if (!others.contains(one)) change(one);
    }
  };
  const auto pinned = [](const Pin& pin, auto change) {
    if (pin.second == 0) return;
    ConfigParent parent;
    parent.set_namespace_(pin.first);
    parent.set_release(pin.second);
    change(parent);
  };
  each(before.releases, after.releases,
       [&](const Pin& pin) { pinned(pin, [&](const ConfigParent& parent) { tables->DeletePin(parent); }); });
  each(after.releases, before.releases,
       [&](const Pin& pin) { pinned(pin, [&](const ConfigParent& parent) { tables->PutPin(parent); }); });
  each(before.namespaces, after.namespaces, [&](const std::string& name) { tables->DeleteChild(name); });
  each(after.namespaces, before.namespaces, [&](const std::string& name) { tables->PutChild(name); });
  // A protection covers the parents too, so members must judge the changes on their way to the log again.
  if (before.releases != after.releases && tables->ProtectionsRevision() != 0)
    tables->RaiseProtectionsRevision();
}

ClientError CheckParents(std::string_view name_space, const PublicationReads& reads, const Parents& parents) {
  if (parents.size() > config_limits::kParents) return ClientError::kConfigInvalid;
  std::set<Pin> seen;
  std::set<std::string> ancestors;
  std::deque<ConfigParent> to_see(parents.begin(), parents.end());
  while (!to_see.empty()) {
    const ConfigParent parent = std::move(to_see.front());
    to_see.pop_front();
    if (parent.namespace_() == name_space) return ClientError::kConfigCycle;
    if (!seen.emplace(parent.namespace_(), parent.release()).second) continue;
    ancestors.insert(parent.namespace_());
    if (ancestors.size() > config_limits::kAncestors) return ClientError::kConfigCycle;
    const std::optional<ConfigHead> head = reads.head(parent.namespace_());
    if (parent.release() != 0) {
      const auto pinned = reads.release(parent.namespace_(), parent.release());
      if (!head.has_value() || !Keeps(*head, parent.release()) || !pinned.has_value()) {
        return ClientError::kConfigParentNotFound;
      }
      to_see.insert(to_see.end(), pinned->parents().begin(), pinned->parents().end());
      continue;
    }
    if (!head.has_value() || head->oldest() == 0) return ClientError::kConfigParentNotFound;
    to_see.insert(to_see.end(), head->parents().begin(), head->parents().end());
    to_see.insert(to_see.end(), head->target_parents().begin(), head->target_parents().end());
  }
  return ClientError::kOk;
}

// True if the release was replaced before `time_ms`. An aborted release replaces none.
bool HasBeenPastSince(int64_t time_ms, const ConfigReleaseRecord& release, const ConfigTables& tables) {
  if (release.time_ms() >= time_ms) return false;
  if (tables.level() < Level::kSafeChoices || release.aborted()) return true;
  for (uint64_t number = release.number() + 1;; ++number) {
    const std::optional<ConfigReleaseRecord> next = tables.Release(number);
    if (!next.has_value()) return false;
    if (!next->aborted()) return std::max(next->time_ms(), next->completed_ms()) < time_ms;
  }
}

// All the edits of a publication; owns what it was read into.
struct Draft {
  ConfigDraftRecord record;
  std::deque<ConfigDraftItem> items;
};

class Publisher {
 public:
  // Without `tables`, only Prepare() may be called.
  Publisher(const std::string& name_space, const ConfigPublication& publication,
            const PublicationReads& reads, int64_t now_ms, ConfigTables* tables)
      : name_space_(name_space), publication_(publication), reads_(reads), now_ms_(now_ms), tables_(tables) {}

  ClientError Run(const internal::ConfigClearance& clearance, ConfigResult* result) {
    const ClientError error = Prepare(/*drafted=*/nullptr);
    if (error != ClientError::kOk) return error;
    if (!unchanged_) {
      if (HoldsTooMuch()) return ClientError::kConfigHistoryFull;
      MarkRelease(clearance, &release_);
      Write();
    } else if (publication_.has_guard()) {
      tables_->PutHead(head_);
    }
    FillIn(result);
    return ClientError::kOk;
  }

  void FillIn(ConfigResult* result) const {
    result->set_unchanged(unchanged_);
    *result->mutable_release() = unchanged_ ? base_ : release_;
    *result->mutable_head() = head_;
  }

  // Makes the release in memory. If `drafted` is null, a draft is read from the tables.
  ClientError Prepare(const cairn::v1::ConfigEdit* drafted) {
    head_ = reads_.head(name_space_).value_or(ConfigHead());
    if (head_.current() != publication_.base()) return ClientError::kConfigConflict;
    if (publication_.has_guard() && tables_ != nullptr) {
      head_.set_guard(publication_.guard());
      head_.set_guard_revision(tables_->revision());
    }
    unchanged_ = publication_.has_guard() && publication_.has_edit() &&
                 publication_.edit().ByteSizeLong() == 0 && publication_.plan().empty() &&
                 !publication_.abort_rollout();
    if (RolloutRuns(head_) && !publication_.abort_rollout() && !unchanged_)
      return ClientError::kConfigRolloutRunning;
    if (head_.current() != 0) {
      std::optional<ConfigReleaseRecord> base = reads_.release(name_space_, head_.current());
      CAIRN_CHECK(base.has_value()) << "the current release is not there";
      base_ = *std::move(base);
    }
    if (unchanged_) return head_.oldest() == 0 ? ClientError::kConfigNotFound : ClientError::kOk;
    Describe();
    ClientError error = ClientError::kOk;
    switch (publication_.content_case()) {
      case ConfigPublication::kDraft:
        if (drafted != nullptr) {
          TakeEdit(*drafted);
        } else {
          error = TakeDraft();
        }
        break;
      case ConfigPublication::kEdit:
        TakeEdit(publication_.edit());
        break;
      case ConfigPublication::kRestore:
        error = Restore();
        break;
      case ConfigPublication::CONTENT_NOT_SET:
        return ClientError::kConfigInvalid;
    }
    if (error != ClientError::kOk) return error;
    if (!SameParents(release_.parents(), base_.parents())) {
      error = CheckParents(name_space_, reads_, release_.parents());
      if (error != ClientError::kOk) return error;
    }
    unchanged_ = Unchanged();
    return CheckSize();
  }

 private:
  void Describe() {
    release_.set_number(head_.newest() + 1);
    release_.set_base(head_.current());
    release_.set_author(publication_.author());
    release_.set_author_remark(publication_.author_remark());
    release_.set_comment(publication_.comment());
    release_.set_forced(publication_.forced());
    *release_.mutable_editors() = publication_.editors();
  }

  // --- Content. Nothing is written yet: new parts wait in new_parts_.

  // A preview shows no parts, so their size does not matter to it.
  ConfigEdits NewEdits() const {
    ConfigEdits edits;
    edits.makes_small_parts = tables_ != nullptr && tables_->level() >= Level::kSafeChoices;
    return edits;
  }

  void TakeEdit(const cairn::v1::ConfigEdit& edit) {
    ConfigEdits edits = NewEdits();
    edits.clear = edit.clear();
    for (const std::string& key : edit.remove()) edits.items[key] = {nullptr};
    for (const ConfigItem& item : edit.set()) edits.items[item.key()] = {&item};
    *release_.mutable_parents() = edit.has_parents() ? edit.parents().parents() : base_.parents();
    Edit(edits, edit.has_schema() ? &edit.schema() : nullptr);
  }

  ClientError TakeDraft() {
    int64_t edited = 0;
    std::optional<ConfigDraftRecord> record = tables_->Draft(publication_.draft(), &edited);
    if (!record.has_value()) return ClientError::kConfigDraftNotFound;
    if (record->base() != head_.current() || edited != publication_.draft_revision()) {
      return ClientError::kConfigConflict;
    }
    draft_.record = *std::move(record);
    ConfigEdits edits = NewEdits();
    edits.clear = draft_.record.clear();
    const std::string* schema = nullptr;
    tables_->VisitDraftItems(publication_.draft(), [&](std::string_view key, ConfigDraftItem item) {
      const ConfigDraftItem& kept = draft_.items.emplace_back(std::move(item));
      if (key.empty()) {
        schema = &kept.item().value();
      } else {
        edits.items[std::string(key)] = {kept.removed() ? nullptr : &kept.item()};
      }
    });
    *release_.mutable_parents() =
        draft_.record.has_parents() ? draft_.record.parents().parents() : base_.parents();
    Edit(edits, schema);
    return ClientError::kOk;
  }

  // `schema` nullptr: as it was.
  void Edit(const ConfigEdits& edits, const std::string* schema) {
    const std::vector<ConfigPartRef> base(base_.parts().begin(), base_.parts().end());
    ConfigParts parts =
        EditParts(base, edits, release_.number(), reads_.part, std::bind_front(&Publisher::AddPart, this));
    for (ConfigPartRef& ref : parts.refs) *release_.add_parts() = std::move(ref);
    parts_changed_ = parts.changed;
    release_.set_schema_part(base_.schema_part());
    if (schema == nullptr) return;
    const ConfigPart former =
        base_.schema_part() == 0 ? ConfigPart() : ParsePart(*reads_.part(base_.schema_part()));
    // Commands below level 3 never have nested_schema.
    const bool nested = publication_.nested_schema() && !schema->empty();
    if (*schema == former.schema() && nested == former.nested_schema()) return;
    parts_changed_ = true;
    ConfigPart part;
    part.set_schema(*schema);
    part.set_nested_schema(nested);
    release_.set_schema_part(schema->empty() ? 0 : AddPart(part.SerializeAsString()));
  }

  uint64_t AddPart(std::string part) {
    head_.set_next_part(head_.next_part() + 1);
    new_parts_.emplace_back(head_.next_part(), std::move(part));
    return head_.next_part();
  }

  ClientError Restore() {
    const std::optional<ConfigReleaseRecord> from = reads_.release(name_space_, publication_.restore());
    if (!from.has_value() || !Keeps(head_, from->number())) return ClientError::kConfigReleaseNotFound;
    *release_.mutable_parts() = from->parts();
    *release_.mutable_parents() = from->parents();
    release_.set_schema_part(from->schema_part());
    if (!publication_.was_edit()) release_.set_restored(from->number());
    parts_changed_ = PartsOf(*from) != PartsOf(base_);
    if (publication_.keeps_secrets()) KeepSecrets(*from);
    return ClientError::kOk;
  }

  // Only the restored parts in which a secret differs are written anew.
  void KeepSecrets(const ConfigReleaseRecord& restored) {
    const ItemsByKey earlier = ItemsOutside(restored, base_), current = ItemsOutside(base_, restored);
    const auto find = [](const ItemsByKey& items, const std::string& key) {
      const auto found = items.find(key);
      return found == items.end() ? nullptr : &found->second;
    };
    const auto schema_of = [this](const ConfigReleaseRecord& release) {
      return release.schema_part() == 0 ? "" : *reads_.part(release.schema_part());
    };
    parts_changed_ = schema_of(restored) != schema_of(base_);
    ConfigEdits edits = NewEdits();
    edits.keeps_releases = true;
    for (const ItemsByKey* side : {&earlier, &current}) {
      for (const auto& [key, item] : *side) {
        const ConfigItem *then = find(earlier, key), *now = find(current, key);
        if ((then != nullptr && then->secret()) || (now != nullptr && now->secret())) {
          edits.items[key] = {now};
        } else if (then == nullptr || now == nullptr || !SameItem(*then, *now)) {
          parts_changed_ = true;
        }
      }
    }
    const ConfigParts parts =
        EditParts({restored.parts().begin(), restored.parts().end()}, edits, release_.number(), reads_.part,
                  std::bind_front(&Publisher::AddPart, this));
    release_.mutable_parts()->Assign(parts.refs.begin(), parts.refs.end());
  }

  // Returns the items of the parts that `release` does not share with `other`.
  using ItemsByKey = std::map<std::string, ConfigItem>;
  ItemsByKey ItemsOutside(const ConfigReleaseRecord& release, const ConfigReleaseRecord& other) const {
    const std::set<uint64_t> shared = PartsOf(other);
    ItemsByKey items;
    for (const ConfigPartRef& ref : release.parts()) {
      if (shared.contains(ref.id())) continue;
      ConfigPart part = ParsePart(*reads_.part(ref.id()));
      for (ConfigItem& item : *part.mutable_items()) items[item.key()].Swap(&item);
    }
    return items;
  }

  ClientError CheckSize() {
    for (const ConfigPartRef& ref : release_.parts()) {
      items_ += ref.items();
      bytes_ += ref.bytes();
    }
    return items_ > config_limits::kReleaseItems || bytes_ > config_limits::kReleaseBytes
               ? ClientError::kConfigTooLarge
               : ClientError::kOk;
  }

  bool Unchanged() const {
    return head_.current() != 0 && !parts_changed_ && !RolloutRuns(head_) &&
           publication_.content_case() != ConfigPublication::kDraft &&
           SameParents(release_.parents(), base_.parents());
  }

  // All releases from the oldest that is in use on are kept. One that a child pinned long ago, or rollouts
  // that are aborted again and again behind a current one that stays, would let them grow for ever.
  bool HoldsTooMuch() const {
    const uint64_t current = publication_.plan().empty() ? release_.number() : head_.current();
    const uint64_t in_use = std::min(current == 0 ? release_.number() : current, tables_->OldestPinned());
    return release_.number() - in_use >= config_limits::kReleasesInUse;
  }

  // --- Writing.

  void Write() {
    release_.set_time_ms(std::max(now_ms_, head_.time_ms()));
    release_.set_revision(tables_->revision());
    if (RolloutRuns(head_)) {
      EndRollout(cairn::v1::ROLLOUT_STATE_ABORTED, publication_.author(),
                 "release " + std::to_string(release_.number()) + " was published instead", tables_, &head_);
    }
    for (const auto& [id, part] : new_parts_) tables_->PutPart(id, part);
    tables_->PutRelease(release_);
    NoteReused();
    NoteSecretKeys(release_, &head_);
    head_.set_newest(release_.number());
    if (head_.oldest() == 0) head_.set_oldest(release_.number());
    head_.set_time_ms(release_.time_ms());
    if (publication_.plan().empty()) {
      SetCurrent(release_, tables_, &head_);
    } else {
      StartRollout();
    }
    head_.set_changed_revision(tables_->revision());
    if (publication_.content_case() == ConfigPublication::kDraft) tables_->DeleteDraft(publication_.draft());
    DropOld(now_ms_, tables_, &head_);
    tables_->PutHead(head_);
  }

  void StartRollout() {
    cairn::internal::ConfigRolloutRecord* rollout = head_.mutable_rollout();
    rollout->Clear();
    rollout->set_id(tables_->revision());
    rollout->set_base(head_.current());
    rollout->set_target(release_.number());
    rollout->set_plan(publication_.plan());
    rollout->set_steps(publication_.steps());
    rollout->set_state(cairn::v1::ROLLOUT_STATE_RUNNING);
    rollout->set_author(publication_.author());
    rollout->set_time_ms(release_.time_ms());
    rollout->set_mod_revision(tables_->revision());
    SetTarget(&release_, tables_, &head_);
    if (publication_.namespaces().empty()) return;
    internal::ConfigTotals leaders;
    leaders.set_rollout(rollout->id());
    *leaders.mutable_progress()->mutable_namespaces() = publication_.namespaces();
    tables_->PutTotals(leaders);
  }

  // Parts that the release before, by number, has not, and that are not new.
  void NoteReused() {
    if (head_.oldest() == 0) return;
    const std::optional<ConfigReleaseRecord> former = tables_->Release(head_.newest());
    const std::set<uint64_t> had = former.has_value() ? PartsOf(*former) : std::set<uint64_t>();
    std::set<uint64_t> added;
    for (const auto& [id, part] : new_parts_) added.insert(id);
    for (const uint64_t part : PartsOf(release_)) {
      if (had.contains(part) || added.contains(part)) continue;
      auto* reused = head_.mutable_reused();
      const auto known =
          std::find_if(reused->begin(), reused->end(), [&](const auto& r) { return r.part() == part; });
      ConfigHead::Reused* entry = known == reused->end() ? reused->Add() : &*known;
      entry->set_part(part);
      entry->set_release(release_.number());
    }
  }

  const std::string& name_space_;
  const ConfigPublication& publication_;
  const PublicationReads& reads_;
  const int64_t now_ms_;
  ConfigTables* const tables_;
  ConfigHead head_;
  ConfigReleaseRecord base_;
  ConfigReleaseRecord release_;
  Draft draft_;
  std::vector<std::pair<uint64_t, std::string>> new_parts_;
  bool parts_changed_ = false;
  bool unchanged_ = false;
  size_t items_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

ClientError Publish(const ConfigPublication& publication, const internal::ConfigClearance& clearance,
                    int64_t now_ms, ConfigTables* tables, ConfigResult* result) {
  const PublicationReads reads{std::bind_front(&ConfigTables::HeadOf, tables),
                               std::bind_front(&ConfigTables::ReleaseOf, tables),
                               std::bind_front(&ConfigTables::Part, tables)};
  return Publisher(tables->name_space(), publication, reads, now_ms, tables).Run(clearance, result);
}

ClientError PreviewPublication(const std::string& name_space, const ConfigPublication& publication,
                               const cairn::v1::ConfigEdit& drafted, const PublicationReads& reads,
                               ConfigResult* result) {
  Publisher publisher(name_space, publication, reads, /*now_ms=*/0, /*tables=*/nullptr);
  const ClientError error = publisher.Prepare(&drafted);
  if (error == ClientError::kOk) publisher.FillIn(result);
  return error;
}

void SetCurrent(const ConfigReleaseRecord& release, ConfigTables* tables, ConfigHead* head) {
  const Dependencies before = DependenciesOf(*head, *tables);
  head->set_current(release.number());
  *head->mutable_parents() = release.parents();
  uint32_t items = 0;
  uint64_t bytes = 0;
  for (const ConfigPartRef& ref : release.parts()) {
    items += ref.items();
    bytes += ref.bytes();
  }
  head->set_items(items);
  head->set_bytes(bytes);
  const std::set<uint64_t> keys = SecretKeysOf(release);
  for (ConfigHead::SecretKey& key : *head->mutable_secret_keys()) key.set_in_current(keys.contains(key.id()));
  MoveDependencies(before, DependenciesOf(*head, *tables), tables);
}

void SetTarget(const ConfigReleaseRecord* release, ConfigTables* tables, ConfigHead* head) {
  const Dependencies before = DependenciesOf(*head, *tables);
  head->clear_target_parents();
  if (release != nullptr) *head->mutable_target_parents() = release->parents();
  MoveDependencies(before, DependenciesOf(*head, *tables), tables);
}

void ForgetParents(ConfigTables* tables, ConfigHead* head) {
  const Dependencies before = DependenciesOf(*head, *tables);
  head->clear_parents();
  head->clear_target_parents();
  MoveDependencies(before, {}, tables);
}

void DropOld(int64_t now_ms, ConfigTables* tables, ConfigHead* head) {
  const uint64_t keep =
      head->retention().releases() == 0 ? config_limits::kReleasesKept : head->retention().releases();
  const auto max_age_ms = static_cast<int64_t>(head->retention().max_age_s() * 1000);
  uint64_t in_use = head->current() == 0 ? head->newest() : head->current();
  if (RolloutRuns(*head)) {
    in_use = std::min(in_use, head->rollout().target());
    if (head->rollout().base() != 0) in_use = std::min(in_use, head->rollout().base());
  }
  in_use = std::min(in_use, tables->OldestPinned());
  std::optional<ConfigReleaseRecord> next;
  for (int dropped = 0; dropped < config_limits::kDropped && head->oldest() < in_use; ++dropped) {
    const uint64_t number = head->oldest();
    const std::optional<ConfigReleaseRecord> release =
        next.has_value() ? std::exchange(next, std::nullopt) : tables->Release(number);
    CAIRN_CHECK(release.has_value()) << "release " << number << " is missing in its history";
    const bool too_many = head->newest() - number + 1 > keep;
    if (!too_many && !(max_age_ms > 0 && HasBeenPastSince(now_ms - max_age_ms, *release, *tables))) return;
    next = tables->Release(number + 1);
    CAIRN_CHECK(next.has_value()) << "release " << number + 1 << " is missing in its history";
    const std::set<uint64_t> stay = PartsOf(*next);
    auto* reused = head->mutable_reused();
    for (const uint64_t part : PartsOf(*release)) {
      if (stay.contains(part)) continue;
      const auto again =
          std::find_if(reused->begin(), reused->end(), [&](const auto& r) { return r.part() == part; });
      if (again != reused->end() && again->release() > number) continue;
      if (again != reused->end()) reused->erase(again);
      tables->DeletePart(part);
    }
    tables->DeleteRelease(number);
    head->set_oldest(number + 1);
    ForgetSecretKeysOfDropped(head);
  }
}

}  // namespace cairn::storage
