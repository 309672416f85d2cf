#include "server/services/config/service/rollback_secrets.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/refused_part.h"
#include "server/services/config/lineage.h"
#include "server/services/config/warnings.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/limits.h"

namespace cairn::server {
namespace {

// The history is read on the core loop.
constexpr size_t kComparedHistoryBytes = 2 * storage::config_limits::kReleaseBytes;

std::set<std::string_view> KeysOfSecrets(const Candidate& a, const Candidate& b) {
  std::set<std::string_view> keys;
  for (const Candidate* side : {&a, &b}) {
    for (const v1::ConfigItem* item : side->items()) {
      if (item->secret()) keys.insert(item->key());
    }
  }
  return keys;
}

absl::Status MustChoose(const ReleaseContent& restored, const std::string& why) {
  return Refusing(kSecretsPart,
                  absl::FailedPreconditionError(absl::StrCat(
                      restored.name_space, ": nothing is published, because ", why, kBeforeNextStep,
                      "repeat the command with --keep-secrets for the current values, or with "
                      "--restore-secrets for those of release ",
                      restored.record->number())));
}

// A password that has changed together with its host or user may not work with the other one.
absl::Status CheckSecretsChangedAlone(ConfigStore& store, const ReleaseContent& restored,
                                      const std::vector<std::string>& older, SecretsAreEqual are_equal) {
  const std::string& name = restored.name_space;
  const internal::ConfigHead head = store.catalog().HeadOf(name);
  const auto kept = [&](uint64_t number) {
    return storage::Keeps(head, number) ? store.releases().Content({name, number}) : nullptr;
  };
  // Both sides go back to the release that they share, because the restored one may have been aborted.
  std::shared_ptr<const ReleaseContent> later = kept(head.current()), other = kept(restored.record->number());
  const auto number_of = [](const auto& release) {
    return release == nullptr ? 0 : release->record->number();
  };
  for (size_t bytes = 0; number_of(later) != number_of(other);) {
    if (number_of(later) < number_of(other)) std::swap(later, other);
    std::shared_ptr<const ReleaseContent> base = kept(later->record->base());
    const Candidate before = CandidateOf(base.get(), later.get()),
                    after = CandidateOf(later.get(), base.get());
    bytes += after.bytes();
    if (bytes > kComparedHistoryBytes)
      return MustChoose(restored,
                        absl::StrCat("much has changed, among it the secrets ", KeysInMessage(older)));
    std::vector<std::string> changed;
    std::ranges::set_intersection(OlderSecrets(before, after, are_equal), older, std::back_inserter(changed));
    if (!changed.empty() && !HasSameContent(WithCurrentSecrets(before, after), after, are_equal)) {
      return MustChoose(restored, absl::StrCat("release ", number_of(later), " has changed the secret ",
                                               KeysInMessage(changed), " together with other items"));
    }
    later = std::move(base);
  }
  return absl::OkStatus();
}

// Other parents or pins can bring an earlier password back, and no release of the child can keep it. A
// password that has moved into a parent since would be lost.
absl::Status CheckInheritedSecretsStay(ConfigStore& store, const ReleaseContent& restored,
                                       const Candidate& earlier, const Candidate& after) {
  const PlannedRelease planned{restored.name_space, after.parents};
  LineageReader reader(store.catalog(), store.releases());
  const Lineage now = reader.Read(planned.name_space, LineageReader::Clients::kOutsideRollouts);
  const Lineage next = reader.Read(planned.name_space, LineageReader::Clients::kOutsideRollouts, &planned);
  const EffectiveItems old_items = now.Items(), new_items = next.Items(after);
  std::vector<std::string> keys;
  for (const auto& [key, had] : old_items) {
    if (had.is_inherited && had.item->secret() && (new_items.contains(key) || earlier.Find(key) != nullptr) &&
        Differs(old_items, new_items, key))
      keys.emplace_back(key);
  }
  if (keys.empty()) return absl::OkStatus();
  return Refusing(
      kSecretsPart,
      absl::FailedPreconditionError(absl::StrCat(
          restored.name_space,
          ": nothing is published, because the earlier parents give other values, or none, for the secrets ",
          KeysInMessage(keys), kBeforeNextStep,
          "to accept that, repeat the command with --keep-secrets or --restore-secrets, which decide on the "
          "namespace's own secrets")));
}

}  // namespace

Candidate WithCurrentSecrets(const Candidate& earlier, const Candidate& current) {
  Candidate kept = earlier;
  std::map<std::string_view, const v1::ConfigItem*> secrets;
  for (const std::string_view key : KeysOfSecrets(earlier, current)) secrets[key] = current.Find(key);
  kept.Change(secrets);
  return kept;
}

std::vector<std::string> OlderSecrets(const Candidate& earlier, const Candidate& current,
                                      SecretsAreEqual are_equal) {
  std::vector<std::string> keys;
  for (const std::string_view key : KeysOfSecrets(earlier, current)) {
    const v1::ConfigItem *then = earlier.Find(key), *now = current.Find(key);
    if (then == nullptr || now == nullptr || !(storage::SameItem(*then, *now) || are_equal(*then, *now)))
      keys.emplace_back(key);
  }
  return keys;
}

absl::Status CheckSecretsMayStay(ConfigStore& store, const ReleaseContent& restored, const Candidate& current,
                                 SecretsAreEqual are_equal) {
  const Candidate earlier = CandidateOf(&restored), after = WithCurrentSecrets(earlier, current);
  if (const std::vector<std::string> older = OlderSecrets(earlier, current, are_equal); !older.empty()) {
    if (HasSameContent(after, current, are_equal)) {
      // The same rollback may come again, as after a timeout.
      const Releases::RecordPtr last = store.releases().Record(
          {restored.name_space, store.catalog().HeadOf(restored.name_space).current()});
      if (last != nullptr && last->restored() == restored.record->number()) return absl::OkStatus();
      return MustChoose(restored, absl::StrCat("only secrets differ: ", KeysInMessage(older)));
    }
    if (absl::Status status = CheckSecretsChangedAlone(store, restored, older, are_equal); !status.ok())
      return status;
  }
  return SameParents(current.parents, after.parents)
             ? absl::OkStatus()
             : CheckInheritedSecretsStay(store, restored, earlier, after);
}

}  // namespace cairn::server
