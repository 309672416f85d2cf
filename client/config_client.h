// Dynamic configuration, call by call (proto/cairn/v1/config.proto says what each does).
//
//   ConfigClient config(client);
//   v1::GetConfigRequest request;
//   request.set_namespace_("acme/prod/shop");
//   absl::StatusOr<v1::GetConfigResponse> answer = config.Get(request);
//
// To run on a configuration as it changes: client/config_follower.h. To follow it change by change:
// client/config_watcher.h.
//
// A call is sent again at another member as Client does it. Dry runs and reports count as reads there, and
// SetRetention may be done twice without harm. OutcomeUnknown(status) may be true of the errors of all that
// change something. Who names a base can simply look: a second attempt never publishes twice on top of it.
//
// Thread safety: all methods from any thread.
// Lifetime:      borrows the client.
#ifndef CAIRN_CLIENT_CONFIG_CLIENT_H_
#define CAIRN_CLIENT_CONFIG_CLIENT_H_

#include "absl/status/statusor.h"
#include "client/client.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

class ConfigClient {
 public:
  explicit ConfigClient(Client& client) : client_(client) {}

  // --- Reading ---
  absl::StatusOr<v1::GetConfigResponse> Get(const v1::GetConfigRequest& request);
  absl::StatusOr<v1::ListConfigsResponse> List(const v1::ListConfigsRequest& request);
  absl::StatusOr<v1::DescribeConfigResponse> Describe(const v1::DescribeConfigRequest& request);
  absl::StatusOr<v1::HistoryResponse> History(const v1::HistoryRequest& request);
  absl::StatusOr<v1::GetReleaseResponse> GetRelease(const v1::GetReleaseRequest& request);
  absl::StatusOr<v1::DiffReleasesResponse> Diff(const v1::DiffReleasesRequest& request);
  absl::StatusOr<v1::GetDraftResponse> GetDraft(const v1::GetDraftRequest& request);
  absl::StatusOr<v1::CheckItemResponse> CheckItem(const v1::CheckItemRequest& request);
  absl::StatusOr<v1::GetRolloutResponse> GetRollout(const v1::GetRolloutRequest& request);
  absl::StatusOr<v1::ListConfigClientsResponse> Clients(const v1::ListConfigClientsRequest& request);
  absl::StatusOr<v1::ListProtectionsResponse> ListProtections(const v1::ListProtectionsRequest& request);
  absl::StatusOr<v1::ListWaitingDraftsResponse> ListWaitingDrafts(
      const v1::ListWaitingDraftsRequest& request);
  absl::StatusOr<v1::GetFolderResponse> GetFolder(const v1::GetFolderRequest& request);

  // --- Changing ---
  absl::StatusOr<v1::EditDraftResponse> EditDraft(const v1::EditDraftRequest& request);
  absl::StatusOr<v1::RejectDraftResponse> RejectDraft(const v1::RejectDraftRequest& request);
  absl::StatusOr<v1::DiscardDraftResponse> DiscardDraft(const v1::DiscardDraftRequest& request);
  absl::StatusOr<v1::RebaseDraftResponse> RebaseDraft(const v1::RebaseDraftRequest& request);
  absl::StatusOr<v1::PublishResponse> Publish(const v1::PublishRequest& request);
  absl::StatusOr<v1::PublishResponse> Rollback(const v1::RollbackRequest& request);
  absl::StatusOr<v1::SetRetentionResponse> SetRetention(const v1::SetRetentionRequest& request);
  absl::StatusOr<v1::DeleteConfigResponse> Delete(const v1::DeleteConfigRequest& request);
  absl::StatusOr<v1::GetRolloutResponse> PromoteRollout(const v1::PromoteRolloutRequest& request);
  absl::StatusOr<v1::GetRolloutResponse> PauseRollout(const v1::PauseRolloutRequest& request);
  absl::StatusOr<v1::GetRolloutResponse> AbortRollout(const v1::AbortRolloutRequest& request);
  absl::StatusOr<v1::ProtectResponse> Protect(const v1::ProtectRequest& request);
  absl::StatusOr<v1::UnprotectResponse> Unprotect(const v1::UnprotectRequest& request);
  absl::StatusOr<v1::RecordFolderResponse> RecordFolder(const v1::RecordFolderRequest& request);

  // What a client says of its configuration. `counted` is false until its watch is known to a member.
  absl::StatusOr<v1::ReportConfigResponse> Report(const v1::ReportConfigRequest& request);

  Client& client() { return client_; }

 private:
  template <typename Request, typename Response>
  using Method = grpc::Status (v1::Config::Stub::*)(grpc::ClientContext*, const Request&, Response*);

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(CallKind kind, Method<Request, Response> method, const Request& request);

  Client& client_;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CONFIG_CLIENT_H_
