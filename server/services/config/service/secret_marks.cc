#include "server/services/config/service/secret_marks.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "server/services/config/secrets/secrets.h"
#include "server/services/config/service/stored_drafts.h"
#include "server/services/config/warnings.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/limits.h"

namespace cairn::server {
namespace {

// The history is read on the core loop, so one search reads no more of it than one release can hold.
constexpr uint64_t kSearchedHistoryBytes = storage::config_limits::kReleaseBytes;

bool IsUnmarked(const v1::ConfigItem& item) { return !item.has_secret() && !item.hidden(); }

// A hidden or blank item says nothing about its key.
bool HasValue(const v1::ConfigItem& item) {
  return item.secret() || !absl::StripAsciiWhitespace(item.value()).empty();
}

const v1::ConfigItem* FindValue(const ReleaseContent& release, const std::string& key) {
  const auto& refs = release.record->parts();
  const auto behind = std::ranges::upper_bound(refs, key, {}, &internal::ConfigPartRef::first_key);
  if (behind == refs.begin()) return nullptr;
  const auto& items = release.parts[static_cast<size_t>(behind - refs.begin() - 1)]->items();
  const auto item = std::ranges::lower_bound(items, key, {}, &v1::ConfigItem::key);
  return item != items.end() && item->key() == key && HasValue(*item) ? &*item : nullptr;
}

// Says why a key is a secret.
struct SecretPlace {
  enum class Kind : uint8_t {
    kOwn,        // the current release, or the edited draft
    kInherited,  // a release that clients get from a parent
    kOther,      // the history, or another draft
  };
  std::string text;  // "release 3", "the draft next of acme/prod/common"
  Kind kind;
};

}  // namespace

// Finds the secrets among some keys of one namespace. It asks the namespace, and then each ancestor about the
// keys that no nearer namespace has a plain value for.
class SecretMarks::Search {
 public:
  Search(const SecretMarks& owner, const std::string& name) : owner_(owner), name_(name) {}

  absl::Status Run(const std::set<std::string>& keys, const std::string& draft,
                   const v1::ConfigParents& new_parents) {
    if (keys.empty()) return absl::OkStatus();
    for (const std::string& key : keys) open_[key];
    if (const ConfigNamespace* own = owner_.catalog_.Find(name_)) {
      const auto edited = own->drafts.find(draft);
      if (edited != own->drafts.end()) InDraft(*own, draft, /*is_edited=*/true);
      InNamespace(*own, own->head.current());
      InAncestors(own->head.parents());
      if (edited != own->drafts.end()) InAncestors(edited->second.record.parents().parents());
    }
    InAncestors(new_parents.parents());
    return status_;
  }

  const std::map<std::string, SecretPlace>& secrets() const { return secrets_; }
  // The history was too large to decide these keys.
  const std::set<std::string>& doubtful() const { return doubtful_; }

 private:
  struct Key {
    bool is_plain = false;     // in the edited draft or in the release that clients get
    uint64_t plain_since = 0;  // The edited draft's plain value outweighs the secrets up to this release.
  };

  // What the history has said of a key so far.
  struct Past {
    uint64_t set_in = 0;          // the release that has set the newest value
    uint64_t secret_in = 0;       // the same if that value is a secret, and otherwise 0
    uint64_t last_secret_in = 0;  // the same for the value that the newest release with the key has
  };

  std::string Of(const ConfigNamespace& name_space) const {
    return name_space.name == name_ ? "" : " of " + name_space.name;
  }

  template <typename Test>
  void TakeIf(const SecretPlace& place, Test is_secret) {
    for (auto entry = open_.begin(); entry != open_.end();) {
      const bool is_taken = is_secret(entry->first, entry->second);
      if (is_taken) secrets_.emplace(entry->first, place);
      entry = is_taken ? open_.erase(entry) : std::next(entry);
    }
  }

  // Leaves only the keys for which the release `served` has no value.
  void InNamespace(const ConfigNamespace& name_space, uint64_t served) {
    InServedRelease(name_space, served);
    InHistory(name_space);
    std::erase_if(open_, [](const auto& entry) { return entry.second.is_plain; });
    for (const auto& [draft, entry] : name_space.drafts) InDraft(name_space, draft, /*is_edited=*/false);
  }

  void InDraft(const ConfigNamespace& name_space, const std::string& draft, bool is_edited) {
    const SecretPlace place{absl::StrCat("the draft ", draft, Of(name_space)),
                            is_edited ? SecretPlace::Kind::kOwn : SecretPlace::Kind::kOther};
    TakeIf(place, [&](const std::string& key, Key& state) {
      const auto edit = FindDraftItem(owner_.kernel_, name_space.name, draft, key);
      status_.Update(edit.status());
      if (!edit.ok() || !edit->has_value() || !HasValue((*edit)->item)) return false;
      if (is_edited) state = {.is_plain = true, .plain_since = name_space.drafts.at(draft).record.base()};
      return (*edit)->item.secret();
    });
  }

  void InServedRelease(const ConfigNamespace& name_space, uint64_t number) {
    if (number == 0 || open_.empty()) return;
    const auto release = owner_.releases_.Content({name_space.name, number});
    if (release == nullptr)
      return status_.Update(absl::DataLossError("what this member has stored is damaged: use another"));
    const SecretPlace place{
        absl::StrCat("release ", number, Of(name_space)),
        name_space.name == name_ ? SecretPlace::Kind::kOwn : SecretPlace::Kind::kInherited};
    TakeIf(place, [&](const std::string& key, Key& state) {
      const v1::ConfigItem* item = FindValue(*release, key);
      if (item == nullptr) return false;
      state.is_plain = true;
      return item->secret() && item->release() > state.plain_since;
    });
  }

  // A rollback, a removal or a hidden item takes a secret away without saying that its key is plain.
  void InHistory(const ConfigNamespace& name_space) {
    const internal::ConfigHead& head = name_space.head;
    if (head.secret_keys().empty() || open_.empty()) return;
    const bool branches = HasBranches(name_space);
    std::map<std::string, Past> pasts;
    std::set<uint64_t> read_parts;
    std::shared_ptr<const ReleaseContent>
        release;  // It keeps the parts that the next release shares in memory.
    uint64_t number = head.newest();
    // Without branches, the first value that the search meets is the newest.
    for (; storage::Keeps(head, number) && (branches || pasts.size() < open_.size()); --number) {
      release =
          read_bytes_ > kSearchedHistoryBytes ? nullptr : owner_.releases_.Content({name_space.name, number});
      if (release == nullptr) break;
      for (int at = 0; at < release->record->parts_size(); ++at) {
        const internal::ConfigPartRef& part = release->record->parts(at);
        if (!read_parts.insert(part.id()).second) continue;
        if (number != head.newest()) read_bytes_ += part.bytes();
        for (const v1::ConfigItem& item : release->parts[static_cast<size_t>(at)]->items())
          Note(item, &pasts);
      }
    }
    for (const auto& [key, past] : pasts) {
      const uint64_t secret_in = std::max(past.secret_in, past.last_secret_in);
      if (secret_in <= open_[key].plain_since) continue;
      secrets_.emplace(
          key, SecretPlace{absl::StrCat("release ", secret_in, Of(name_space)), SecretPlace::Kind::kOther});
      open_.erase(key);
    }
    if (release != nullptr) return;
    for (const auto& [key, state] : open_) {
      const auto past = pasts.find(key);
      if (past == pasts.end() || (branches && past->second.set_in < number)) doubtful_.insert(key);
    }
  }

  // True if a release does not build on the one before it: after a rollback, or after an aborted rollout.
  bool HasBranches(const ConfigNamespace& name_space) const {
    for (uint64_t number = name_space.head.newest(); number > name_space.head.oldest(); --number) {
      const Releases::RecordPtr record = owner_.releases_.Record({name_space.name, number});
      if (record != nullptr && (record->restored() != 0 || record->base() + 1 != number)) return true;
    }
    return false;
  }

  void Note(const v1::ConfigItem& item, std::map<std::string, Past>* pasts) const {
    if (!open_.contains(item.key()) || !HasValue(item)) return;
    const uint64_t secret_in = item.secret() ? item.release() : 0;
    Past& past = pasts->try_emplace(item.key(), Past{.last_secret_in = secret_in}).first->second;
    if (item.release() <= past.set_in) return;
    past.set_in = item.release();
    past.secret_in = secret_in;
  }

  // Returns each ancestor with the release that clients get of it, nearest first.
  std::vector<std::pair<const ConfigNamespace*, uint64_t>> Ancestors(
      const google::protobuf::RepeatedPtrField<v1::ConfigParent>& parents) const {
    std::vector<std::pair<const ConfigNamespace*, uint64_t>> ancestors;
    std::set<std::string> seen = {name_};
    for (std::deque<v1::ConfigParent> next(parents.begin(), parents.end()); !next.empty(); next.pop_front()) {
      const ConfigNamespace* parent = owner_.catalog_.Find(next.front().namespace_());
      const uint64_t pin = next.front().release();
      if (parent == nullptr || (pin != 0 && !storage::Keeps(parent->head, pin)) ||
          !seen.insert(parent->name).second)
        continue;
      ancestors.emplace_back(parent, pin == 0 ? parent->head.current() : pin);
      const auto follow = [&next](const auto& more) { next.insert(next.end(), more.begin(), more.end()); };
      if (pin == 0) {
        follow(parent->head.parents());
        follow(parent->head.target_parents());
      } else if (const Releases::RecordPtr pinned = owner_.releases_.Record({parent->name, pin})) {
        follow(pinned->parents());
      }
    }
    return ancestors;
  }

  void InAncestors(const google::protobuf::RepeatedPtrField<v1::ConfigParent>& parents) {
    if (open_.empty() || parents.empty()) return;
    auto ancestors = Ancestors(parents);
    while (!ancestors.empty() && ancestors.back().first->head.secret_keys().empty() &&
           ancestors.back().first->drafts.empty())
      ancestors.pop_back();
    // A plain value among these parents says nothing about another list of parents.
    std::map<std::string, Key> asked = open_;
    for (const auto& [ancestor, served] : ancestors) InNamespace(*ancestor, served);
    std::erase_if(asked, [this](const auto& entry) { return secrets_.contains(entry.first); });
    open_ = std::move(asked);
  }

  const SecretMarks& owner_;
  const std::string& name_;
  std::map<std::string, Key> open_;
  std::map<std::string, SecretPlace> secrets_;
  std::set<std::string> doubtful_;
  uint64_t read_bytes_ = 0;
  absl::Status status_;
};

bool HasUnmarkedItems(const v1::ConfigEdit& edit) { return std::ranges::any_of(edit.set(), IsUnmarked); }

absl::StatusOr<bool> SecretMarks::IsSecret(const std::string& name, const std::string& draft,
                                           const std::string& key) const {
  Search search(*this, name);
  if (absl::Status status = search.Run({key}, draft, {}); !status.ok()) return status;
  return search.secrets().contains(key);
}

absl::StatusOr<std::vector<std::string>> SecretMarks::Mark(const std::string& name, const std::string& draft,
                                                           v1::ConfigEdit* edit) const {
  std::set<std::string> unmarked;
  for (const v1::ConfigItem& item : edit->set()) {
    if (IsUnmarked(item)) unmarked.insert(item.key());
  }
  Search search(*this, name);
  if (absl::Status status = search.Run(unmarked, draft, edit->parents()); !status.ok()) return status;
  std::map<std::string, std::vector<std::string>> surprising;  // by place
  std::vector<std::string> doubtful;
  for (v1::ConfigItem& item : *edit->mutable_set()) {
    if (!item.secret()) item.clear_secret();
    const auto found = search.secrets().find(item.key());
    if (found == search.secrets().end()) {
      if (search.doubtful().contains(item.key())) doubtful.push_back(item.key());
    } else if (HasValue(item)) {
      item.set_secret(true);
      if (found->second.kind != SecretPlace::Kind::kOwn) surprising[found->second.text].push_back(item.key());
    } else if (found->second.kind != SecretPlace::Kind::kOther) {
      return absl::FailedPreconditionError(absl::StrCat(
          name, ": item ", QuotedInMessage(item.key()), " is empty, and would replace the secret in ",
          found->second.text, ": give it a value, leave it out, or use cairn config set --no-secret"));
    }
  }
  std::vector<std::string> warnings;
  warnings.reserve(surprising.size() + 1);
  for (const auto& [place, keys] : surprising) {
    warnings.push_back(absl::StrCat("the mark of a secret in ", place, " is kept for ", KeysInMessage(keys),
                                    ", so services need the right config reveal on ", name,
                                    ". To store a value in clear, use cairn config set --no-secret"));
  }
  if (!doubtful.empty()) {
    warnings.push_back(
        absl::StrCat("the history is too large to search for earlier secrets, so these items are in clear: ",
                     KeysInMessage(doubtful)));
  }
  return warnings;
}

absl::StatusOr<std::vector<std::string>> SecretMarks::WarnOfClearValues(const std::string& name,
                                                                        const Candidate& before,
                                                                        const Candidate& after) const {
  std::set<std::string> plain;
  for (const auto& [former, item] : ReplacedItems(before, after)) {
    if (!item->secret() && HasValue(*item) && (former == nullptr || !storage::SameItem(*former, *item)))
      plain.insert(item->key());
  }
  v1::ConfigParents parents;
  parents.mutable_parents()->Assign(after.parents.begin(), after.parents.end());
  Search search(*this, name);
  if (absl::Status status = search.Run(plain, "", parents); !status.ok()) return status;
  std::map<std::string, std::vector<std::string>> by_place;
  for (const auto& [key, place] : search.secrets()) by_place[place.text].push_back(key);
  std::vector<std::string> warnings;
  warnings.reserve(by_place.size());
  for (const auto& [place, keys] : by_place) {
    warnings.push_back(absl::StrCat("every reader gets ", KeysInMessage(keys), " in clear, although ", place,
                                    " has a secret there"));
  }
  return warnings;
}

}  // namespace cairn::server
