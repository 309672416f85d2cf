// Dynamic configuration as the doors know it: gRPC and HTTP translate to these calls, so that they show the
// same answer at the same revision. The messages are those of proto/cairn/v1/config.proto.
//
// Thread safety: all calls and all callbacks on the core loop's thread.
// Every callback is called exactly once, also when the member stops. Errors are statuses with the text that a
// client is to see.
//
// Rights: each call checks its caller before it reveals whether the configuration exists. Lists show only
// what the caller may read.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_CONFIG_H_
#define CAIRN_SERVER_SERVICES_CONFIG_CONFIG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/access/caller.h"
#include "server/core/kernel/table_watch.h"

namespace cairn::server {

// Of all rollouts that run in the cluster.
struct RolloutTroubles {
  uint32_t lost_clients = 0;
  uint32_t unhealthy_instances = 0;
  uint32_t without_clients = 0;  // These rollouts wait, because no client has applied their target.
  uint32_t waiting = 0;          // These wait for any reason but a pause.
};

// Somebody has overridden a protection.
struct RecentEmergency {
  std::string name_space, author, reason;
  std::string action;  // such as "published release 7 of"
  int64_t time_ms = 0;
};

// What `cairn doctor` needs to know of configurations on one member.
struct ConfigHealth {
  // The numbers of namespaces that need one key for their secrets.
  struct KeyUse {
    size_t current = 0;  // for the current release, or for the target of a rollout
    size_t pinned = 0;   // only for a release that a child has pinned
    size_t earlier = 0;  // only for other releases in the history
    size_t drafts = 0;   // for a draft, whatever its releases need
  };
  std::vector<uint64_t> secret_keys;    // the ids of this member's keys; the first key encrypts
  std::string key_file_problem;         // why the key file's newest content is not in use; may be empty
  std::map<uint64_t, KeyUse> key_uses;  // by id; also of keys that this member lacks
  size_t old_drafts = 0;                // They have not recorded which keys they need.
  uint32_t rejecting_clients = 0;       // as in DiagnoseResponse
  RolloutTroubles rollouts;
  bool lacks_prometheus = false;  // Rollouts use metrics, and this member has no --prometheus-url.
  uint32_t orphaned_clients = 0;  // as in DiagnoseResponse
  std::vector<RecentEmergency> emergencies;
  bool has_reviews_without_logins = false;  // A protection demands a review, and authentication is off.
};

// A client has read its whole configuration through Spring's API, and does not watch it.
struct ConfigFetch {
  std::string name_space;
  v1::ConfigClientIdentity client;
  std::string peer_address;
  bool is_person = false;  // It uses a tool such as curl or a browser.
};

class Config {
 public:
  virtual ~Config() = default;

  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;
  using Checked = absl::AnyInvocable<void(absl::Status)>;

  // --- Reading. `peer_address` is that of the connection, "host:port": rollouts may select by it.
  virtual void Get(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                   Done<v1::GetConfigResponse> done) = 0;
  // The same as wire bytes, composed from parts that stand encoded already: for gRPC.
  // The bytes begin with the header and the version.
  virtual void GetEncoded(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                          Done<std::string> done) = 0;
  // Call it from the callback of the read, so that it notes the release that the client has got.
  virtual void NoteFetch(const ConfigFetch& fetch) = 0;
  // The member serves Spring's API, so a secret must not look like a placeholder.
  virtual void ExpectSpringClients() {}
  // True while a starting fetcher should wait for a place among a rollout's canaries. Ask again shortly.
  virtual bool AwaitsPlace(const ConfigFetch& /*fetch*/, absl::Duration /*started_at*/) { return false; }
  // Watch cannot wait for a right that was just given at another member, so an API calls this first.
  virtual void AuthorizeWatch(const Caller& caller, const v1::WatchConfigRequest& request, Checked done) = 0;
  // The sink gets each cairn.v1.WatchConfigResponse, and outlives the watch. For one that is slow, releases
  // are merged into one change. INVALID_ARGUMENT, RESOURCE_EXHAUSTED (too many watches).
  virtual absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller& caller,
                                                            v1::WatchConfigRequest request,
                                                            std::string peer_address,
                                                            TableWatchSink* sink) = 0;

  // --- Changing.
  virtual void EditDraft(const Caller& caller, v1::EditDraftRequest request,
                         Done<v1::EditDraftResponse> done) = 0;
  virtual void GetDraft(const Caller& caller, v1::GetDraftRequest request,
                        Done<v1::GetDraftResponse> done) = 0;
  virtual void RejectDraft(const Caller& caller, v1::RejectDraftRequest request,
                           Done<v1::RejectDraftResponse> done) = 0;
  virtual void DiscardDraft(const Caller& caller, v1::DiscardDraftRequest request,
                            Done<v1::DiscardDraftResponse> done) = 0;
  virtual void RebaseDraft(const Caller& caller, v1::RebaseDraftRequest request,
                           Done<v1::RebaseDraftResponse> done) = 0;
  virtual void Publish(const Caller& caller, v1::PublishRequest request, Done<v1::PublishResponse> done) = 0;
  virtual void Rollback(const Caller& caller, v1::RollbackRequest request,
                        Done<v1::PublishResponse> done) = 0;

  // --- Files. These calls change nothing.
  virtual void PlanImport(const Caller& caller, v1::PlanImportRequest request,
                          Done<v1::PlanImportResponse> done) = 0;
  virtual void Export(const Caller& caller, v1::ExportConfigRequest request,
                      Done<v1::ExportConfigResponse> done) = 0;
  virtual void CheckItem(const Caller& caller, v1::CheckItemRequest request,
                         Done<v1::CheckItemResponse> done) = 0;

  // --- Looking back.
  virtual void List(const Caller& caller, v1::ListConfigsRequest request,
                    Done<v1::ListConfigsResponse> done) = 0;
  virtual void Describe(const Caller& caller, v1::DescribeConfigRequest request,
                        Done<v1::DescribeConfigResponse> done) = 0;
  virtual void SetRetention(const Caller& caller, v1::SetRetentionRequest request,
                            Done<v1::SetRetentionResponse> done) = 0;
  virtual void Delete(const Caller& caller, v1::DeleteConfigRequest request,
                      Done<v1::DeleteConfigResponse> done) = 0;
  virtual void History(const Caller& caller, v1::HistoryRequest request, Done<v1::HistoryResponse> done) = 0;
  virtual void GetRelease(const Caller& caller, v1::GetReleaseRequest request,
                          Done<v1::GetReleaseResponse> done) = 0;
  virtual void ListItems(const Caller& caller, v1::ListConfigItemsRequest request,
                         Done<v1::ListConfigItemsResponse> done) = 0;
  virtual void Diff(const Caller& caller, v1::DiffReleasesRequest request,
                    Done<v1::DiffReleasesResponse> done) = 0;

  // --- Rollouts.
  virtual void GetRollout(const Caller& caller, v1::GetRolloutRequest request,
                          Done<v1::GetRolloutResponse> done) = 0;
  virtual void PromoteRollout(const Caller& caller, v1::PromoteRolloutRequest request,
                              Done<v1::GetRolloutResponse> done) = 0;
  virtual void PauseRollout(const Caller& caller, v1::PauseRolloutRequest request,
                            Done<v1::GetRolloutResponse> done) = 0;
  virtual void AbortRollout(const Caller& caller, v1::AbortRolloutRequest request,
                            Done<v1::GetRolloutResponse> done) = 0;
  virtual void Report(const Caller& caller, v1::ReportConfigRequest request,
                      Done<v1::ReportConfigResponse> done) = 0;
  virtual void Clients(const Caller& caller, v1::ListConfigClientsRequest request,
                       Done<v1::ListConfigClientsResponse> done) = 0;

  // --- Protections.
  virtual void Protect(const Caller& caller, v1::ProtectRequest request, Done<v1::ProtectResponse> done) = 0;
  virtual void Unprotect(const Caller& caller, v1::UnprotectRequest request,
                         Done<v1::UnprotectResponse> done) = 0;
  virtual void ListProtections(const Caller& caller, v1::ListProtectionsRequest request,
                               Done<v1::ListProtectionsResponse> done) = 0;
  virtual void ListWaitingDrafts(const Caller& caller, v1::ListWaitingDraftsRequest request,
                                 Done<v1::ListWaitingDraftsResponse> done) = 0;

  // --- Folders of `cairn apply`.
  virtual void RecordFolder(const Caller& caller, v1::RecordFolderRequest request,
                            Done<v1::RecordFolderResponse> done) = 0;
  virtual void GetFolder(const Caller& caller, v1::GetFolderRequest request,
                         Done<v1::GetFolderResponse> done) = 0;

  virtual ConfigHealth health() const = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_CONFIG_H_
