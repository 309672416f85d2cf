// Assembles dynamic configuration on one member. It passes each call to the part that serves it, and tells
// the parts what the log has changed. The kernel and the queries must outlive it. Call Stop() before the
// kernel stops.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_SERVICE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_SERVICE_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/services/config/config_metrics.h"
#include "server/services/config/service/files.h"
#include "server/services/config/service/folder_records.h"
#include "server/services/config/service/protections.h"
#include "server/services/config/service/publisher.h"
#include "server/services/config/service/removals.h"

namespace cairn::server {

struct ConfigOptions {
  // Milliseconds since 1970: what releases are said to be published at.
  std::function<int64_t()> wall_clock_ms;
  // A namespace was deleted by way of this member, and nothing of it tells who did it: for the log. May be
  // empty.
  OnConfigDeleted on_deleted;
  // Borrowed, and changed only on the core loop. Null: the member has no keys.
  const SecretKeysInUse* secret_keys = nullptr;
  // May be empty: then no client has an instance.
  FindInstanceHealth find_instance;
  VisitInstances visit_instances;             // may be empty
  HasOverdueInstances has_overdue_instances;  // may be empty
  AskMetric ask_metric;                       // empty: the member has no Prometheus
};

class ConfigService final : public Config, private TableFeed::Owner {
 public:
  ConfigService(MemberKernel& kernel, MemberQueries& queries, const ConfigOptions& options);
  ~ConfigService() override { Stop(); }

  // Ends all watches and answers all that waits; what comes later is refused.
  void Stop();

  ConfigStats stats() const;
  bool ready() const { return store_.feed().ready(); }
  const ConfigCatalog& catalog() const { return store_.catalog(); }
  const Protections& protections() const { return protections_; }

  // --- Config ---
  void Get(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
           Done<v1::GetConfigResponse> done) override {
    reads_.Get(caller, std::move(request), std::move(peer_address), std::move(done));
  }
  void GetEncoded(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                  Done<std::string> done) override {
    reads_.GetEncoded(caller, std::move(request), std::move(peer_address), std::move(done));
  }
  void NoteFetch(const ConfigFetch& fetch) override { fetchers_.Note(fetch); }
  void ExpectSpringClients() override { publisher_.ExpectSpringClients(); }
  bool AwaitsPlace(const ConfigFetch& fetch, absl::Duration started_at) override;
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller& caller, v1::WatchConfigRequest request,
                                                    std::string peer_address, TableWatchSink* sink) override {
    return reads_.Watch(caller, std::move(request), std::move(peer_address), sink);
  }
  void List(const Caller& caller, v1::ListConfigsRequest request,
            Done<v1::ListConfigsResponse> done) override {
    reads_.List(caller, std::move(request), std::move(done));
  }
  void Describe(const Caller& caller, v1::DescribeConfigRequest request,
                Done<v1::DescribeConfigResponse> done) override {
    reads_.Describe(caller, request, std::move(done));
  }
  void History(const Caller& caller, v1::HistoryRequest request, Done<v1::HistoryResponse> done) override {
    reads_.History(caller, request, std::move(done));
  }
  void GetRelease(const Caller& caller, v1::GetReleaseRequest request,
                  Done<v1::GetReleaseResponse> done) override {
    reads_.GetRelease(caller, request, std::move(done));
  }
  void ListItems(const Caller& caller, v1::ListConfigItemsRequest request,
                 Done<v1::ListConfigItemsResponse> done) override {
    reads_.ListItems(caller, request, std::move(done));
  }
  void Diff(const Caller& caller, v1::DiffReleasesRequest request,
            Done<v1::DiffReleasesResponse> done) override {
    if (!request.draft().empty()) return drafts_.Diff(caller, request, std::move(done));
    reads_.Diff(caller, request, std::move(done));
  }
  void GetRollout(const Caller& caller, v1::GetRolloutRequest request,
                  Done<v1::GetRolloutResponse> done) override {
    reads_.GetRollout(caller, request, std::move(done));
  }
  void AuthorizeWatch(const Caller& caller, const v1::WatchConfigRequest& request, Checked done) override {
    rights_.AuthorizeWatch(caller, request, std::move(done));
  }
  void EditDraft(const Caller& caller, v1::EditDraftRequest request,
                 Done<v1::EditDraftResponse> done) override {
    drafts_.EditDraft(caller, std::move(request), std::move(done));
  }
  void GetDraft(const Caller& caller, v1::GetDraftRequest request, Done<v1::GetDraftResponse> done) override {
    drafts_.GetDraft(caller, std::move(request), std::move(done));
  }
  void DiscardDraft(const Caller& caller, v1::DiscardDraftRequest request,
                    Done<v1::DiscardDraftResponse> done) override {
    drafts_.DiscardDraft(caller, request, std::move(done));
  }
  void RejectDraft(const Caller& caller, v1::RejectDraftRequest request,
                   Done<v1::RejectDraftResponse> done) override {
    drafts_.RejectDraft(caller, request, std::move(done));
  }
  void RebaseDraft(const Caller& caller, v1::RebaseDraftRequest request,
                   Done<v1::RebaseDraftResponse> done) override {
    drafts_.RebaseDraft(caller, std::move(request), std::move(done));
  }
  void Publish(const Caller& caller, v1::PublishRequest request, Done<v1::PublishResponse> done) override {
    publisher_.Publish(caller, std::move(request), std::move(done));
  }
  void Rollback(const Caller& caller, v1::RollbackRequest request, Done<v1::PublishResponse> done) override {
    publisher_.Rollback(caller, request, std::move(done));
  }
  void PlanImport(const Caller& caller, v1::PlanImportRequest request,
                  Done<v1::PlanImportResponse> done) override {
    files_.PlanImport(caller, std::move(request), std::move(done));
  }
  void Export(const Caller& caller, v1::ExportConfigRequest request,
              Done<v1::ExportConfigResponse> done) override {
    files_.Export(caller, request, std::move(done));
  }
  void CheckItem(const Caller& caller, v1::CheckItemRequest request,
                 Done<v1::CheckItemResponse> done) override {
    files_.CheckItem(caller, std::move(request), std::move(done));
  }
  void SetRetention(const Caller& caller, v1::SetRetentionRequest request,
                    Done<v1::SetRetentionResponse> done) override {
    removals_.SetRetention(caller, request, std::move(done));
  }
  void Delete(const Caller& caller, v1::DeleteConfigRequest request,
              Done<v1::DeleteConfigResponse> done) override {
    removals_.Delete(caller, request, std::move(done));
  }
  void PromoteRollout(const Caller& caller, v1::PromoteRolloutRequest request,
                      Done<v1::GetRolloutResponse> done) override {
    rollouts_.PromoteRollout(caller, request, std::move(done));
  }
  void PauseRollout(const Caller& caller, v1::PauseRolloutRequest request,
                    Done<v1::GetRolloutResponse> done) override {
    rollouts_.PauseRollout(caller, request, std::move(done));
  }
  void AbortRollout(const Caller& caller, v1::AbortRolloutRequest request,
                    Done<v1::GetRolloutResponse> done) override {
    rollouts_.AbortRollout(caller, request, std::move(done));
  }
  void Report(const Caller& caller, v1::ReportConfigRequest request,
              Done<v1::ReportConfigResponse> done) override {
    clients_.Report(caller, std::move(request), std::move(done));
  }
  void Clients(const Caller& caller, v1::ListConfigClientsRequest request,
               Done<v1::ListConfigClientsResponse> done) override {
    clients_.Clients(caller, std::move(request), std::move(done));
  }
  void Protect(const Caller& caller, v1::ProtectRequest request, Done<v1::ProtectResponse> done) override {
    protections_.Protect(caller, std::move(request), std::move(done));
  }
  void Unprotect(const Caller& caller, v1::UnprotectRequest request,
                 Done<v1::UnprotectResponse> done) override {
    protections_.Unprotect(caller, request, std::move(done));
  }
  void ListProtections(const Caller& caller, v1::ListProtectionsRequest request,
                       Done<v1::ListProtectionsResponse> done) override {
    protections_.List(caller, request, std::move(done));
  }
  void ListWaitingDrafts(const Caller& caller, v1::ListWaitingDraftsRequest request,
                         Done<v1::ListWaitingDraftsResponse> done) override {
    protections_.ListWaitingDrafts(caller, request, std::move(done));
  }
  void RecordFolder(const Caller& caller, v1::RecordFolderRequest request,
                    Done<v1::RecordFolderResponse> done) override {
    StoreFolderRecord(store_, caller, std::move(request), std::move(done));
  }
  void GetFolder(const Caller& caller, v1::GetFolderRequest request,
                 Done<v1::GetFolderResponse> done) override {
    ReadFolderRecords(store_, caller, request, std::move(done));
  }
  ConfigHealth health() const override;

 private:
  // --- TableFeed::Owner ---
  void OnReading(storage::Revision revision) override;
  void OnStored(std::string_view key, std::string_view value, storage::Revision mod_revision) override;
  void OnRead() override;
  void OnChanged(std::string_view key, const std::string_view* value, storage::Revision revision) override;
  void OnAdvanced(storage::Revision revision) override;
  void OnLeaving(bool was_ready) override;
  void FailAll(const absl::Status& why) override;
  storage::Revision revision() const override { return store_.catalog().revision(); }

  ConfigStore store_;
  Secrets secrets_;
  SecretMarks marks_{store_.kernel(), store_.catalog(), store_.releases()};
  ConfigViews views_{store_.releases()};
  CheckQueue checks_{store_.kernel().loop()};
  ConfigRights rights_{store_, secrets_};
  ProtectionChecks protection_checks_{store_, rights_, secrets_};
  Protections protections_{store_, rights_, protection_checks_};
  RolloutRuns runs_;
  RolloutFetchers fetchers_;
  CanaryPlaces places_{store_.kernel(), std::bind_front(&ConfigStore::ProposeUnwaited, &store_)};
  ConfigWatches watches_;
  ConfigClients clients_;
  MetricQueries metric_queries_;
  Rollouts rollouts_;
  ConfigRemovals removals_;
  Drafts drafts_{store_, rights_, secrets_, marks_, protection_checks_, checks_};
  Publisher publisher_{store_,  rights_, secrets_,  marks_,   protection_checks_,
                       checks_, drafts_, rollouts_, clients_, metric_queries_};
  ConfigReads reads_{store_, rights_, secrets_, views_, watches_, clients_, rollouts_, protection_checks_};
  ConfigFiles files_{store_, rights_, marks_, checks_, reads_, drafts_};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CONFIG_SERVICE_H_
