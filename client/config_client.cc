#include "client/config_client.h"

#include "common/refused_part.h"

namespace cairn::client {
namespace {

template <typename Request>
CallKind KindOf(const Request& publication) {
  return publication.dry_run() ? CallKind::kRead : CallKind::kWrite;
}

}  // namespace

template <typename Request, typename Response>
absl::StatusOr<Response> ConfigClient::Call(CallKind kind, Method<Request, Response> method,
                                            const Request& request) {
  Response response;
  std::string refused;
  absl::Status status = client_.Run(kind, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
    response.Clear();
    grpc::Status answer = (endpoint.config().*method)(&context, request, &response);
    const auto& trailers = context.GetServerTrailingMetadata();
    const auto part = trailers.find(kRefusedPart);
    refused = part == trailers.end() ? "" : std::string(part->second.data(), part->second.size());
    return answer;
  });
  if (!status.ok()) return refused.empty() ? status : Refusing(refused, status);
  return response;
}

absl::StatusOr<v1::GetConfigResponse> ConfigClient::Get(const v1::GetConfigRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::GetConfig, request);
}

absl::StatusOr<v1::ListConfigsResponse> ConfigClient::List(const v1::ListConfigsRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::ListConfigs, request);
}

absl::StatusOr<v1::DescribeConfigResponse> ConfigClient::Describe(const v1::DescribeConfigRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::DescribeConfig, request);
}

absl::StatusOr<v1::HistoryResponse> ConfigClient::History(const v1::HistoryRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::History, request);
}

absl::StatusOr<v1::GetReleaseResponse> ConfigClient::GetRelease(const v1::GetReleaseRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::GetRelease, request);
}

absl::StatusOr<v1::DiffReleasesResponse> ConfigClient::Diff(const v1::DiffReleasesRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::DiffReleases, request);
}

absl::StatusOr<v1::GetDraftResponse> ConfigClient::GetDraft(const v1::GetDraftRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::GetDraft, request);
}

absl::StatusOr<v1::CheckItemResponse> ConfigClient::CheckItem(const v1::CheckItemRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::CheckItem, request);
}

absl::StatusOr<v1::GetRolloutResponse> ConfigClient::GetRollout(const v1::GetRolloutRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::GetRollout, request);
}

absl::StatusOr<v1::ListConfigClientsResponse> ConfigClient::Clients(
    const v1::ListConfigClientsRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::ListConfigClients, request);
}

absl::StatusOr<v1::EditDraftResponse> ConfigClient::EditDraft(const v1::EditDraftRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::EditDraft, request);
}

absl::StatusOr<v1::RejectDraftResponse> ConfigClient::RejectDraft(const v1::RejectDraftRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::RejectDraft, request);
}

absl::StatusOr<v1::DiscardDraftResponse> ConfigClient::DiscardDraft(const v1::DiscardDraftRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::DiscardDraft, request);
}

absl::StatusOr<v1::RebaseDraftResponse> ConfigClient::RebaseDraft(const v1::RebaseDraftRequest& request) {
  return Call(KindOf(request), &v1::Config::Stub::RebaseDraft, request);
}

absl::StatusOr<v1::PublishResponse> ConfigClient::Publish(const v1::PublishRequest& request) {
  return Call(KindOf(request), &v1::Config::Stub::Publish, request);
}

absl::StatusOr<v1::PublishResponse> ConfigClient::Rollback(const v1::RollbackRequest& request) {
  return Call(KindOf(request), &v1::Config::Stub::Rollback, request);
}

absl::StatusOr<v1::SetRetentionResponse> ConfigClient::SetRetention(const v1::SetRetentionRequest& request) {
  return Call(CallKind::kRepeatableWrite, &v1::Config::Stub::SetRetention, request);
}

absl::StatusOr<v1::DeleteConfigResponse> ConfigClient::Delete(const v1::DeleteConfigRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::DeleteConfig, request);
}

absl::StatusOr<v1::GetRolloutResponse> ConfigClient::PromoteRollout(
    const v1::PromoteRolloutRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::PromoteRollout, request);
}

absl::StatusOr<v1::GetRolloutResponse> ConfigClient::PauseRollout(const v1::PauseRolloutRequest& request) {
  return Call(CallKind::kRepeatableWrite, &v1::Config::Stub::PauseRollout, request);
}

absl::StatusOr<v1::GetRolloutResponse> ConfigClient::AbortRollout(const v1::AbortRolloutRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::AbortRollout, request);
}

absl::StatusOr<v1::ListProtectionsResponse> ConfigClient::ListProtections(
    const v1::ListProtectionsRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::ListProtections, request);
}

absl::StatusOr<v1::ListWaitingDraftsResponse> ConfigClient::ListWaitingDrafts(
    const v1::ListWaitingDraftsRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::ListWaitingDrafts, request);
}

absl::StatusOr<v1::ProtectResponse> ConfigClient::Protect(const v1::ProtectRequest& request) {
  return Call(CallKind::kRepeatableWrite, &v1::Config::Stub::Protect, request);
}

absl::StatusOr<v1::UnprotectResponse> ConfigClient::Unprotect(const v1::UnprotectRequest& request) {
  return Call(CallKind::kWrite, &v1::Config::Stub::Unprotect, request);
}

absl::StatusOr<v1::RecordFolderResponse> ConfigClient::RecordFolder(const v1::RecordFolderRequest& request) {
  return Call(CallKind::kRepeatableWrite, &v1::Config::Stub::RecordFolder, request);
}

absl::StatusOr<v1::GetFolderResponse> ConfigClient::GetFolder(const v1::GetFolderRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::GetFolder, request);
}

absl::StatusOr<v1::ReportConfigResponse> ConfigClient::Report(const v1::ReportConfigRequest& request) {
  return Call(CallKind::kRead, &v1::Config::Stub::ReportConfig, request);
}

}  // namespace cairn::client
