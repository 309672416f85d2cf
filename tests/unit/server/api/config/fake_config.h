// A configuration for doors under test: says what it was asked, and that all is well.
#ifndef CAIRN_TESTS_UNIT_SERVER_API_CONFIG_FAKE_CONFIG_H_
#define CAIRN_TESTS_UNIT_SERVER_API_CONFIG_FAKE_CONFIG_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/services/config/config.h"

namespace cairn::server {

class FakeConfig final : public Config {
 public:
  // --- What a test sets and sees ---
  absl::Status error;
  std::vector<std::string> asked;  // "Message: its fields"
  std::string peer;                // of the last call that is told it
  std::vector<cairn::v1::WatchConfigRequest> watch_requests;
  std::vector<TableWatchSink*> sinks;
  int resumed = 0;
  int watches = 0;                             // that stand
  std::shared_ptr<const std::string> at_once;  // sent from within Watch

  // --- Config ---
  void Get(const Caller&, cairn::v1::GetConfigRequest request, std::string peer_address,
           Done<cairn::v1::GetConfigResponse> done) override {
    peer = std::move(peer_address);
    Answer(request, std::move(done));
  }
  void GetEncoded(const Caller&, cairn::v1::GetConfigRequest request, std::string peer_address,
                  Done<std::string> done) override {
    peer = std::move(peer_address);
    Answer(request, std::move(done));
  }
  void AuthorizeWatch(const Caller&, const cairn::v1::WatchConfigRequest&, Checked done) override {
    done(absl::OkStatus());
  }
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller&, cairn::v1::WatchConfigRequest request,
                                                    std::string peer_address, TableWatchSink* sink) override {
    if (!error.ok()) return error;
    peer = std::move(peer_address);
    watch_requests.push_back(std::move(request));
    sinks.push_back(sink);
    if (at_once != nullptr) sink->OnResponse(at_once);
    return std::make_unique<OneWatch>(*this);
  }
  void EditDraft(const Caller&, cairn::v1::EditDraftRequest request,
                 Done<cairn::v1::EditDraftResponse> done) override {
    Answer(request, std::move(done));
  }
  void GetDraft(const Caller&, cairn::v1::GetDraftRequest request,
                Done<cairn::v1::GetDraftResponse> done) override {
    Answer(request, std::move(done));
  }
  void DiscardDraft(const Caller&, cairn::v1::DiscardDraftRequest request,
                    Done<cairn::v1::DiscardDraftResponse> done) override {
    Answer(request, std::move(done));
  }
  void RejectDraft(const Caller&, cairn::v1::RejectDraftRequest request,
                   Done<cairn::v1::RejectDraftResponse> done) override {
    Answer(request, std::move(done));
  }
  void RebaseDraft(const Caller&, cairn::v1::RebaseDraftRequest request,
                   Done<cairn::v1::RebaseDraftResponse> done) override {
    Answer(request, std::move(done));
  }
  void Publish(const Caller&, cairn::v1::PublishRequest request,
               Done<cairn::v1::PublishResponse> done) override {
    Answer(request, std::move(done));
  }
  void Rollback(const Caller&, cairn::v1::RollbackRequest request,
                Done<cairn::v1::PublishResponse> done) override {
    Answer(request, std::move(done));
  }
  void PlanImport(const Caller&, cairn::v1::PlanImportRequest request,
                  Done<cairn::v1::PlanImportResponse> done) override {
    Answer(request, std::move(done));
  }
  void Export(const Caller&, cairn::v1::ExportConfigRequest request,
              Done<cairn::v1::ExportConfigResponse> done) override {
    Answer(request, std::move(done));
  }
  void CheckItem(const Caller&, cairn::v1::CheckItemRequest request,
                 Done<cairn::v1::CheckItemResponse> done) override {
    Answer(request, std::move(done));
  }
  void List(const Caller&, cairn::v1::ListConfigsRequest request,
            Done<cairn::v1::ListConfigsResponse> done) override {
    Answer(request, std::move(done));
  }
  void Describe(const Caller&, cairn::v1::DescribeConfigRequest request,
                Done<cairn::v1::DescribeConfigResponse> done) override {
    Answer(request, std::move(done));
  }
  void SetRetention(const Caller&, cairn::v1::SetRetentionRequest request,
                    Done<cairn::v1::SetRetentionResponse> done) override {
    Answer(request, std::move(done));
  }
  void Delete(const Caller&, cairn::v1::DeleteConfigRequest request,
              Done<cairn::v1::DeleteConfigResponse> done) override {
    Answer(request, std::move(done));
  }
  void History(const Caller&, cairn::v1::HistoryRequest request,
               Done<cairn::v1::HistoryResponse> done) override {
    Answer(request, std::move(done));
  }
  void GetRelease(const Caller&, cairn::v1::GetReleaseRequest request,
                  Done<cairn::v1::GetReleaseResponse> done) override {
    Answer(request, std::move(done));
  }
  void ListItems(const Caller&, cairn::v1::ListConfigItemsRequest request,
                 Done<cairn::v1::ListConfigItemsResponse> done) override {
    Answer(request, std::move(done));
  }
  void Diff(const Caller&, cairn::v1::DiffReleasesRequest request,
            Done<cairn::v1::DiffReleasesResponse> done) override {
    Answer(request, std::move(done));
  }
  void GetRollout(const Caller&, cairn::v1::GetRolloutRequest request,
                  Done<cairn::v1::GetRolloutResponse> done) override {
    Answer(request, std::move(done));
  }
  void PromoteRollout(const Caller&, cairn::v1::PromoteRolloutRequest request,
                      Done<cairn::v1::GetRolloutResponse> done) override {
    Answer(request, std::move(done));
  }
  void PauseRollout(const Caller&, cairn::v1::PauseRolloutRequest request,
                    Done<cairn::v1::GetRolloutResponse> done) override {
    Answer(request, std::move(done));
  }
  void AbortRollout(const Caller&, cairn::v1::AbortRolloutRequest request,
                    Done<cairn::v1::GetRolloutResponse> done) override {
    Answer(request, std::move(done));
  }
  void Report(const Caller&, cairn::v1::ReportConfigRequest request,
              Done<cairn::v1::ReportConfigResponse> done) override {
    Answer(request, std::move(done));
  }
  void Clients(const Caller&, cairn::v1::ListConfigClientsRequest request,
               Done<cairn::v1::ListConfigClientsResponse> done) override {
    Answer(request, std::move(done));
  }
  void Protect(const Caller&, cairn::v1::ProtectRequest request,
               Done<cairn::v1::ProtectResponse> done) override {
    Answer(request, std::move(done));
  }
  void Unprotect(const Caller&, cairn::v1::UnprotectRequest request,
                 Done<cairn::v1::UnprotectResponse> done) override {
    Answer(request, std::move(done));
  }
  void ListProtections(const Caller&, cairn::v1::ListProtectionsRequest request,
                       Done<cairn::v1::ListProtectionsResponse> done) override {
    Answer(request, std::move(done));
  }
  void ListWaitingDrafts(const Caller&, cairn::v1::ListWaitingDraftsRequest request,
                         Done<cairn::v1::ListWaitingDraftsResponse> done) override {
    Answer(request, std::move(done));
  }
  void RecordFolder(const Caller&, cairn::v1::RecordFolderRequest request,
                    Done<cairn::v1::RecordFolderResponse> done) override {
    Answer(request, std::move(done));
  }
  void GetFolder(const Caller&, cairn::v1::GetFolderRequest request,
                 Done<cairn::v1::GetFolderResponse> done) override {
    Answer(request, std::move(done));
  }
  void NoteFetch(const ConfigFetch&) override {}
  ConfigHealth health() const override { return {}; }

 private:
  class OneWatch final : public TableWatch {
   public:
    explicit OneWatch(FakeConfig& config) : config_(config) { ++config_.watches; }
    ~OneWatch() override { --config_.watches; }
    void Resume() override { ++config_.resumed; }

   private:
    FakeConfig& config_;
  };

  template <typename Request, typename Response>
  void Answer(const Request& request, Done<Response> done) {
    asked.push_back(Request::descriptor()->name() + ": " + request.ShortDebugString());
    if (!error.ok()) return done(error);
    done(Response());
  }
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_API_CONFIG_FAKE_CONFIG_H_
