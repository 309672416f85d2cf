#include "server/services/config/protection/undo.h"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <string_view>

#include "server/services/config/limits.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/deletion.h"

namespace cairn::server {
namespace {

// Null is a missing item.
bool HasSameValue(const v1::ConfigItem* a, const v1::ConfigItem* b, SecretsAreEqual are_equal) {
  if (a == b || a == nullptr || b == nullptr) return a == b;
  return storage::SameItem(*a, *b) ||
         (a->secret() && b->secret() && a->format() == b->format() &&
          std::ranges::equal(a->literal_dots(), b->literal_dots()) && are_equal(*a, *b));
}

bool IsSecretInAny(std::string_view key, std::initializer_list<const Candidate*> sides) {
  return std::ranges::any_of(sides, [key](const Candidate* side) {
    const v1::ConfigItem* item = side->Find(key);
    return item != nullptr && item->secret();
  });
}

bool HoldsForAllKeys(std::initializer_list<const Candidate*> sides,
                     absl::FunctionRef<bool(std::string_view key)> holds) {
  return std::ranges::all_of(sides, [holds](const Candidate* side) {
    return std::ranges::all_of(side->items(),
                               [holds](const v1::ConfigItem* item) { return holds(item->key()); });
  });
}

bool HasSameParentsAndSchema(const Candidate& a, const Candidate& b) {
  return SameParents(a.parents, b.parents) && a.schema == b.schema;
}

bool DiffersOnlyInSecrets(const Candidate& a, const Candidate& b, SecretsAreEqual are_equal) {
  return HasSameParentsAndSchema(a, b) && HoldsForAllKeys({&a, &b}, [&](std::string_view key) {
           return IsSecretInAny(key, {&a, &b}) || HasSameValue(a.Find(key), b.Find(key), are_equal);
         });
}

bool GoesBackTo(const Candidate& earlier, const Candidate& wanted, const Candidate& current,
                bool must_keep_secrets, SecretsAreEqual are_equal) {
  const auto fits = [&](std::string_view key) {
    if (IsSecretInAny(key, {&earlier, &current})) {
      if (HasSameValue(wanted.Find(key), current.Find(key), are_equal)) return true;
      if (must_keep_secrets) return false;
    }
    return HasSameValue(wanted.Find(key), earlier.Find(key), are_equal);
  };
  return HasSameParentsAndSchema(wanted, earlier) && HoldsForAllKeys({&wanted, &earlier, &current}, fits);
}

}  // namespace

bool HasSameContent(const Candidate& a, const Candidate& b, SecretsAreEqual are_equal) {
  return a.items().size() == b.items().size() && HasSameParentsAndSchema(a, b) &&
         HoldsForAllKeys(
             {&a}, [&](std::string_view key) { return HasSameValue(a.Find(key), b.Find(key), are_equal); });
}

// A job may have rotated a secret since the bad release. The walk passes such releases, but the secrets must
// then stay, so that nobody brings back a retired password alone.
Undo FindUndo(Releases& releases, const std::string& name, const internal::ConfigHead& head,
              const Candidate& wanted, SecretsAreEqual are_equal) {
  const auto kept = [&](uint64_t number) {
    return storage::Keeps(head, number) ? releases.WithSchema({name, number}) : nullptr;
  };
  const std::shared_ptr<const ReleaseContent> current_release = kept(head.current());
  const Candidate current = CandidateOf(current_release.get());
  Undo undo;
  bool has_passed_secrets = false;
  std::shared_ptr<const ReleaseContent> later = current_release;
  for (int skipped = 0; later != nullptr && skipped <= config_limits::kReleasesSkippedByUndo; ++skipped) {
    // A promotion can have marked the release since its record was cached.
    const Releases::RecordPtr record = releases.FreshRecord({name, later->record->number()});
    if (record == nullptr) break;
    undo.is_used_up = record->undo() && undo.release == 0;
    const std::shared_ptr<const ReleaseContent> earlier = record->undo() ? nullptr : kept(record->base());
    if (earlier == nullptr && (record->undo() || !record->had_readers())) break;
    const Candidate before = CandidateOf(earlier.get()), after = CandidateOf(later.get());
    if (!record->keeps_values() && !HasSameContent(before, after, are_equal)) {
      if (GoesBackTo(before, wanted, current, has_passed_secrets, are_equal))
        return {.fits = true, .undone_revision = record->revision(), .release = record->base()};
      const bool is_rotation = DiffersOnlyInSecrets(before, after, are_equal);
      if (!is_rotation || !has_passed_secrets)
        undo = {.undone_revision = record->revision(),
                .release = record->base(),
                .must_keep_secrets = has_passed_secrets};
      if (!is_rotation) break;
      has_passed_secrets = true;
    }
    later = earlier;
  }
  return undo;
}

}  // namespace cairn::server
