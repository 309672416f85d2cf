// Decides whether a change may pass the protections of its namespace. docs/reference/configuration.md has the
// same rules.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_VERDICT_H_
#define CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_VERDICT_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/services/config/protection/coverage.h"
#include "server/services/config/protection/undo.h"

namespace cairn::server {

// Who wants to change which namespace.
struct ProtectionFacts {
  std::string name;
  std::vector<Cover> covers;      // `child` is empty if the caller may not read it.
  internal::ConfigPerson caller;  // empty without a login
  bool has_logins = false;        // Authentication is on.
  bool is_unread_and_new = false;
};

struct ProtectedChange {
  enum class Kind : uint8_t { kPublication, kPromotion, kDeletion, kShorterHistory };
  Kind kind = Kind::kPublication;
  std::string emergency = {};  // the caller's reason
  bool keeps_values = false;
  std::function<Undo()> find_undo = [] { return Undo(); };

  // Of a publication.
  std::string draft = {};
  int64_t reviewed_revision = 0;
  const internal::ConfigEditors* editors = nullptr;  // null: unknown
  std::string changed_parent = {};  // The draft adds this parent, which has changed since its last edit.
  std::string rolling_parent = {};  // It adds this parent, whose rollout no protection has judged.
  uint64_t restores = 0;
  uint32_t bake_s = 0;
  bool is_repair = false;
  bool evades_guard = false;                  // It is no rollout, or a weaker one than the namespace's guard.
  bool weakens_guard = false;                 // It stores a weaker guard.
  std::optional<uint32_t> guard_bake_s = {};  // of that guard; not set if it takes the protection's

  // Of a promotion.
  absl::Duration rollout_age = absl::ZeroDuration();
};

// The result has the marks for the release, but no revision. FAILED_PRECONDITION names the protection and the
// next command.
absl::StatusOr<internal::ConfigClearance> JudgeProtectedChange(const ProtectionFacts& facts,
                                                               const ProtectedChange& change);

v1::ConfigDemands DemandsOf(const ProtectionFacts& facts);
// Returns why the caller cannot be a draft's second person, or "". `editors` is null if they are unknown.
std::string ReviewObstacle(const internal::ConfigPerson& caller, const internal::ConfigEditors* editors);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_VERDICT_H_
