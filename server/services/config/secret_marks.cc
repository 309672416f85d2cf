#include "server/services/config/secret_marks.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/stored_drafts.h"
#include "server/services/config/warnings.h"
#include "storage/tables/config/limits.h"

namespace cairn::server {
namespace {

// The history is read on the core loop, so one search reads no more of it than one release can hold.
constexpr uint64_t kSearchedHistoryBytes = storage::config_limits::kReleaseBytes;

bool IsUnmarked(const v1::ConfigItem& item) { return !item.has_secret() && !item.hidden(); }

// Returns null also for a hidden item, which says nothing about its key.
const v1::ConfigItem* FindValue(const ReleaseContent& release, const std::string& key) {
  const auto& refs = release.record->parts();
  const auto behind = std::ranges::upper_bound(refs, key, {}, &internal::ConfigPartRef::first_key);
  if (behind == refs.begin()) return nullptr;
  const auto& items = release.parts[static_cast<size_t>(behind - refs.begin() - 1)]->items();
  const auto item = std::ranges::lower_bound(items, key, {}, &v1::ConfigItem::key);
  return item == items.end() || item->key() != key || item->hidden() ? nullptr : &*item;
}

absl::Status UnreadableRelease() {
  return absl::DataLossError("what this member has stored is damaged: use another");
}

}  // namespace

// Finds the secrets among some keys of one namespace.
class SecretMarks::Search {
 public:
  struct Place {
    std::string text;  // "release 3", "the draft next", "the parent acme/prod/common"
    bool is_replaced;  // The secret is in the current release or in the edited draft.
    auto operator<=>(const Place&) const = default;
  };

  Search(const SecretMarks& owner, const std::string& name, const std::set<std::string>& keys)
      : owner_(owner), name_(name), head_(owner.catalog_.HeadOf(name)) {
    for (const std::string& key : keys) open_[key];
  }

  // Returns the keys that are secrets, by the place that says so.
  absl::StatusOr<std::map<Place, std::vector<std::string>>> Run(const std::string& draft,
                                                                const v1::ConfigParents& new_parents) {
    if (open_.empty() || owner_.kernel_.store().level() < storage::Level::kSecrets) return found_;
    absl::Status status = InDraft(draft, /*is_edited=*/true);
    if (status.ok()) status = InCurrentRelease();
    if (!status.ok()) return status;
    InHistory();
    // A plain value of the namespace's own outweighs its parents and its other drafts.
    std::erase_if(open_, [](const auto& entry) { return entry.second.is_plain; });
    status.Update(InParents(head_.parents()));
    status.Update(InParents(new_parents.parents()));
    if (const ConfigNamespace* name_space = owner_.catalog_.Find(name_)) {
      for (const auto& [other, entry] : name_space->drafts) {
        if (other != draft) status.Update(InDraft(other, /*is_edited=*/false));
      }
    }
    if (!status.ok()) return status;
    return found_;
  }

 private:
  struct Key {
    bool is_plain = false;  // in the edited draft or in the current release
    // The newest value that the search has seen, by the release that has set it.
    uint64_t set_in = 0;
    bool was_secret = false;
    bool is_settled = false;  // Earlier releases have no newer value, unless the history branches.
  };

  template <typename Test>
  void TakeIf(const Place& place, Test is_secret) {
    std::erase_if(open_, [&](const auto& entry) {
      if (!is_secret(entry.first)) return false;
      found_[place].push_back(entry.first);
      return true;
    });
  }

  absl::Status InDraft(const std::string& draft, bool is_edited) {
    const ConfigNamespace* name_space = owner_.catalog_.Find(name_);
    if (name_space == nullptr || !name_space->drafts.contains(draft)) return absl::OkStatus();
    absl::Status status;
    TakeIf({"the draft " + draft, is_edited}, [&](const std::string& key) {
      const auto edit = FindDraftItem(owner_.kernel_, name_, draft, key);
      status.Update(edit.status());
      if (!edit.ok() || !edit->has_value() || (*edit)->removed || (*edit)->item.hidden()) return false;
      // The draft's plain value holds until a later release makes the key a secret.
      if (is_edited) open_[key] = {.is_plain = true, .set_in = name_space->drafts.at(draft).record.base()};
      return (*edit)->item.secret();
    });
    return status;
  }

  absl::Status InCurrentRelease() {
    if (head_.current() == 0 || open_.empty()) return absl::OkStatus();
    read_ = owner_.releases_.Content({name_, head_.current()});
    if (read_ == nullptr) return UnreadableRelease();
    TakeIf({absl::StrCat("release ", head_.current()), true}, [&](const std::string& key) {
      const v1::ConfigItem* item = FindValue(*read_, key);
      if (item == nullptr) return false;
      open_[key].is_plain = true;
      return item->secret() && item->release() > open_[key].set_in;
    });
    return absl::OkStatus();
  }

  // A rollback, a removal or a hidden item takes a secret away without saying that its key is plain. So the
  // value that was set last decides.
  void InHistory() {
    if (head_.secret_keys().empty()) return;
    for (uint64_t number = head_.newest(); storage::Keeps(head_, number); --number) {
      const Releases::RecordPtr record = owner_.releases_.Record({name_, number});
      if (record == nullptr) break;
      const auto is_settled = [](const auto& entry) { return entry.second.is_settled; };
      if (!std::ranges::all_of(open_, is_settled) && !InRelease(*record)) break;
      if (record->restored() != 0 || record->base() + 1 != number) {
        for (auto& [key, state] : open_) state.is_settled = false;
      }
    }
    std::erase_if(open_, [this](const auto& entry) {
      const auto& [key, state] = entry;
      if (state.was_secret) found_[{absl::StrCat("release ", state.set_in), false}].push_back(key);
      return state.was_secret;
    });
  }

  // Returns false if the search of the history must end.
  bool InRelease(const internal::ConfigReleaseRecord& record) {
    // Only the parts that `read_` lacks are read from the store.
    for (const internal::ConfigPartRef& part : record.parts()) {
      if (read_ == nullptr ||
          std::ranges::count(read_->record->parts(), part.id(), &internal::ConfigPartRef::id) == 0)
        read_bytes_ += part.bytes();
    }
    if (read_bytes_ > kSearchedHistoryBytes) return false;
    read_ = owner_.releases_.Content({name_, record.number()});
    if (read_ == nullptr) return false;
    for (auto& [key, state] : open_) {
      const v1::ConfigItem* item = state.is_settled ? nullptr : FindValue(*read_, key);
      if (item == nullptr) continue;
      state.is_settled = true;
      if (item->release() <= state.set_in) continue;
      state.set_in = item->release();
      state.was_secret = item->secret();
    }
    return true;
  }

  // Returns the ancestors' releases, nearest first. A rollout's target comes before its base.
  std::vector<ReleaseName> Ancestors(
      const google::protobuf::RepeatedPtrField<v1::ConfigParent>& parents) const {
    std::vector<ReleaseName> ancestors;
    std::set<std::string> seen = {name_};
    for (std::deque<v1::ConfigParent> next(parents.begin(), parents.end()); !next.empty(); next.pop_front()) {
      const std::string name = next.front().namespace_();
      const ConfigNamespace* parent = owner_.catalog_.Find(name);
      if (parent == nullptr || !seen.insert(name).second) continue;
      const uint64_t pin = next.front().release();
      const uint64_t target = pin == 0 && parent->rolling_out() ? parent->head.rollout().target() : 0;
      for (const uint64_t number : {target, pin == 0 ? parent->head.current() : pin}) {
        const auto record =
            storage::Keeps(parent->head, number) ? owner_.releases_.Record({name, number}) : nullptr;
        if (record == nullptr) continue;
        ancestors.push_back({name, number});
        next.insert(next.end(), record->parents().begin(), record->parents().end());
      }
    }
    return ancestors;
  }

  absl::Status InParents(const google::protobuf::RepeatedPtrField<v1::ConfigParent>& parents) {
    if (open_.empty()) return absl::OkStatus();
    std::vector<ReleaseName> ancestors = Ancestors(parents);
    while (!ancestors.empty() &&
           owner_.catalog_.Find(ancestors.back().name_space)->head.secret_keys().empty())
      ancestors.pop_back();
    std::map<std::string, std::string> nearest;  // by key: the first ancestor that has a value
    for (const ReleaseName& ancestor : ancestors) {
      const auto release = owner_.releases_.Content(ancestor);
      if (release == nullptr) return UnreadableRelease();
      TakeIf({"the parent " + ancestor.name_space, false}, [&](const std::string& key) {
        const v1::ConfigItem* item = FindValue(*release, key);
        return item != nullptr &&
               nearest.emplace(key, ancestor.name_space).first->second == ancestor.name_space &&
               item->secret();
      });
    }
    return absl::OkStatus();
  }

  const SecretMarks& owner_;
  const std::string& name_;
  const internal::ConfigHead head_;
  std::map<std::string, Key> open_;
  std::map<Place, std::vector<std::string>> found_;
  std::shared_ptr<const ReleaseContent> read_;  // the release that was read last
  uint64_t read_bytes_ = 0;
};

bool HasUnmarkedItems(const v1::ConfigEdit& edit) { return std::ranges::any_of(edit.set(), IsUnmarked); }

absl::StatusOr<std::vector<std::string>> SecretMarks::Mark(const std::string& name, const std::string& draft,
                                                           v1::ConfigEdit* edit) const {
  std::set<std::string> unmarked;
  for (const v1::ConfigItem& item : edit->set()) {
    if (IsUnmarked(item)) unmarked.insert(item.key());
  }
  const auto found = Search(*this, name, unmarked).Run(draft, edit->parents());
  if (!found.ok()) return found.status();
  std::set<std::string> secrets;
  std::vector<std::string> warnings;
  for (const auto& [place, keys] : *found) {
    secrets.insert(keys.begin(), keys.end());
    if (place.is_replaced) continue;
    warnings.push_back(absl::StrCat("stored as a secret, as in ", place.text, ": ", KeysInMessage(keys),
                                    ". Readers need the right config reveal on ", name,
                                    ", and cairn config set --no-secret stores a value in clear"));
  }
  for (v1::ConfigItem& item : *edit->mutable_set()) {
    if (secrets.contains(item.key())) item.set_secret(true);
    if (!item.secret()) item.clear_secret();
  }
  return warnings;
}

absl::StatusOr<std::vector<std::string>> SecretMarks::WarnOfClearValues(const std::string& name,
                                                                        const v1::ConfigEdit& drafted) const {
  std::set<std::string> plain;
  for (const v1::ConfigItem& item : drafted.set()) {
    if (IsUnmarked(item)) plain.insert(item.key());
  }
  const auto found = Search(*this, name, plain).Run("", drafted.parents());
  if (!found.ok()) return found.status();
  std::vector<std::string> warnings;
  for (const auto& [place, keys] : *found) {
    warnings.push_back(absl::StrCat("stored in clear for every reader, although ", place.text,
                                    " has a secret: ", KeysInMessage(keys)));
  }
  return warnings;
}

}  // namespace cairn::server
