// Edits, reads, compares, rebases, rejects and discards drafts.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_DRAFTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_DRAFTS_H_

#include <optional>
#include <string>
#include <vector>

#include "server/services/config/check_queue.h"
#include "server/services/config/service/protection_checks.h"
#include "server/services/config/service/secret_marks.h"

namespace cairn::server {

class Drafts : public ServicePart {
 public:
  Drafts(ConfigStore& store, ConfigRights& rights, const Secrets& secrets, const SecretMarks& marks,
         ProtectionChecks& protections, CheckQueue& checks)
      : store_(store),
        rights_(rights),
        secrets_(secrets),
        marks_(marks),
        protections_(protections),
        checks_(checks) {}

  void EditDraft(const Caller& caller, v1::EditDraftRequest request, Done<v1::EditDraftResponse> done);
  void GetDraft(const Caller& caller, v1::GetDraftRequest request, Done<v1::GetDraftResponse> done);
  void DiscardDraft(const Caller& caller, const v1::DiscardDraftRequest& request,
                    Done<v1::DiscardDraftResponse> done);
  void RejectDraft(const Caller& caller, const v1::RejectDraftRequest& request,
                   Done<v1::RejectDraftResponse> done);
  void RebaseDraft(const Caller& caller, v1::RebaseDraftRequest request, Done<v1::RebaseDraftResponse> done);
  // Compares a draft with its base.
  void Diff(const Caller& caller, const v1::DiffReleasesRequest& request,
            Done<v1::DiffReleasesResponse> done);
  // GetDraft for a caller who needs `right`. The secrets keep their stored form.
  void ReadDraft(const Caller& caller, internal::Right right, v1::GetDraftRequest request,
                 Done<v1::GetDraftResponse> done);

 private:
  // An edit on its way to the log.
  struct DraftChange {
    v1::EditDraftRequest request;
    std::vector<std::string> warnings = {};
    // What the checks have read. The command cannot insist on it, so ProposeEdit() compares it afterwards.
    uint64_t checked_release = 0;
    int64_t checked_version = 0;  // DraftVersion::commands
    // A rebase repeats the edits of others. Its caller becomes an editor only by deciding a conflict.
    bool is_rebase = false;
    bool decides_conflict = false;
    std::optional<internal::ConfigEditors> rebased_editors = {};  // empty: they are unknown
  };
  void CheckEdit(const Caller& caller, v1::EditDraftRequest request, Done<v1::EditDraftResponse> done);
  // Both refuse or warn if the edit replaces a change that somebody else may have made.
  absl::Status CheckReleasedChanges(DraftChange* change);
  absl::Status CheckDraftedChanges(DraftChange* change);
  // The edit's secrets must be encrypted.
  void ProposeEdit(const Caller& caller, DraftChange change, Done<v1::EditDraftResponse> done);
  // Fills in the conflicts, and returns the edit that starts the draft again.
  absl::StatusOr<DraftChange> PlanRebase(const Caller& caller, const v1::RebaseDraftRequest& request,
                                         const v1::GetDraftResponse& found, v1::ConfigDiff* conflicts);
  // Proposes that edit. It then repeats the edits that have reached the draft since `found` was read.
  void RestartDraft(const Caller& caller, DraftChange change, const v1::GetDraftResponse& found,
                    Done<v1::EditDraftResponse> done);

  ConfigStore& store_;
  ConfigRights& rights_;
  const Secrets& secrets_;
  const SecretMarks& marks_;
  ProtectionChecks& protections_;
  CheckQueue& checks_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_DRAFTS_H_
