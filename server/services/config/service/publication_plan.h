// Decides what a publication would release, or why it is refused. Nothing here waits or writes.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_PLAN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_PLAN_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/services/config/difference.h"
#include "server/services/config/service/heirs.h"
#include "server/services/config/service/protection_checks.h"
#include "server/services/config/service/secret_marks.h"

namespace cairn::server {

// What a caller wants to publish, and what the Publisher has learned for it so far.
struct PublicationWish {
  // Such a publication makes no release.
  bool SetsOnlyGuard() const;

  Caller caller = Caller::Anonymous();
  internal::Right right = internal::CONFIG_PUBLISH;  // CONFIG_DRAFT for the dry run of a drafter
  std::string name;
  std::optional<uint64_t> base;  // the release that must be current
  // Names the draft or the release to restore, if there is one. A `draft_revision` of 0 accepts any.
  internal::ConfigPublication command;
  std::shared_ptr<const v1::ConfigEdit> edit =
      std::make_shared<v1::ConfigEdit>();  // of the call or the draft
  enum class Secrets : uint8_t { kUndecided, kKeep, kRestore };
  Secrets secrets = Secrets::kUndecided;   // of a rollback
  std::optional<v1::RolloutPlan> rollout;  // the plan of `command`, before the member completed it
  std::string emergency;
  bool force = false;
  bool dry_run = false;

  bool caught_up = false;  // The member has applied all that was committed before the call.
  bool serves_spring = false;
  std::optional<bool> has_clients;  // Set once the plan has asked for it.
  absl::Status lack_of_room;        // Not OK after a full quota or store has refused an earlier attempt.
  v1::ConfigDraft draft;            // as it was read while catching up
  // Set once the documents of `edit` have passed, so that a further attempt need not parse them.
  std::optional<std::vector<std::string>> document_warnings;
};

// Owns all that it points to, so another thread can run its last checks.
struct PublicationPlan {
  internal::ConfigHead head;
  std::shared_ptr<const ReleaseContent> current, restored;  // null if there is none
  v1::ConfigEdit edit;                                      // has the secrets that the call sent in clear
  internal::ConfigPublication command;                      // for the log, with all secrets encrypted
  Candidate before, after;                                  // `after` may point into `command`.
  uint64_t restores_instead = 0;  // The log gets a rollback to this release in place of the edit.
  internal::ConfigClearance clearance;
  absl::Status protection_refusal;         // of a dry run
  std::vector<std::string> older_secrets;  // as in PublishResponse
  std::vector<std::string> warnings;
  bool changes_guard = false;
  absl::StatusOr<internal::ConfigResult> preview = internal::ConfigResult();  // of a dry run

  // The plan holds only after RunLastChecks(). If `is_slow`, call that beside the loop.
  absl::Status RunLastChecks();
  std::vector<absl::Status (*)(PublicationPlan&)> last_checks;
  bool current_has_passed = false;  // All values of the current release are known to satisfy its schema.
  bool is_slow = false;
  bool force = false;
  std::optional<std::vector<std::string>> document_warnings;
  std::vector<const v1::ConfigItem*> for_schema;  // the items of `after` as the schema may see them
  std::vector<Heir> heirs;
  std::deque<v1::ConfigItem> opened;  // the decrypted ones among those
};

struct PlanSources {
  ConfigStore& store;
  ConfigRights& rights;
  const Secrets& secrets;
  const SecretMarks& marks;
  ProtectionChecks& protections;
};

struct MustCatchUp {};
struct MustCountClients {};
using PlanOutcome =
    std::variant<std::shared_ptr<PublicationPlan>, absl::Status, MustCatchUp, MustCountClients>;

// Never asks for what `wish` has learned already.
PlanOutcome PlanPublication(const PlanSources& sources, const PublicationWish& wish);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_PLAN_H_
