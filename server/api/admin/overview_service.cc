#include "server/api/admin/overview_service.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/clock.h"
#include "proto/cairn/v1/overview.pb.h"
#include "proto/parse.h"
#include "server/api/admin/cluster_overview.h"
#include "server/api/admin/sample_history.h"
#include "server/core/kernel/ask_members.h"
#include "server/core/kernel/fresh_reads.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kOverviewAnswerLimit = absl::Seconds(2);

class OverviewService : public std::enable_shared_from_this<OverviewService> {
 public:
  OverviewService(const AdminOptions& options, MemberQueries& queries, AskUpgrade ask_upgrade,
                  std::function<RequestTotals()> requests)
      : options_(options),
        kernel_(*options.kernel),
        queries_(queries),
        ask_upgrade_(std::move(ask_upgrade)),
        history_(std::make_shared<SampleHistory>(kernel_.loop(), options.syncs->all, std::move(requests),
                                                 options.data_dir)) {
    queries_.SetHandler(QueryKind::kOverview, [this](std::string_view question) {
      v1::GetOverviewRequest request;
      return ParseRequest(question, &request) ? OwnAnswer(request) : std::string();
    });
  }
  ~OverviewService() { queries_.SetHandler(QueryKind::kOverview, nullptr); }
  OverviewService(const OverviewService&) = delete;
  OverviewService& operator=(const OverviewService&) = delete;

  void Get(rpc::CallPtr call, const v1::GetOverviewRequest& request) {
    const absl::Time asked = absl::Now();
    AskMembers(kernel_, queries_, QueryKind::kOverview, request.SerializeAsString(), OwnAnswer(request),
               kOverviewAnswerLimit,
               [weak = weak_from_this(), call = std::move(call), asked](MemberAnswers answers) mutable {
                 if (const auto self = weak.lock())
                   self->Answer(std::move(call), {std::move(answers), asked, absl::Now()});
               });
  }

 private:
  void Answer(rpc::CallPtr call, OverviewAnswers answers) {
    ask_upgrade_([&kernel = kernel_, call = std::move(call),
                  answers = std::move(answers)](const v1::GetUpgradeResponse& upgrade) {
      call->Respond(MakeOverview(kernel, answers, upgrade));
    });
  }

  // A GetOverviewResponse with this member alone. The diagnosis still has its findings.
  std::string OwnAnswer(const v1::GetOverviewRequest& request) const {
    const KernelStatus status = kernel_.GetStatus();
    v1::GetOverviewResponse answer;
    answer.set_leader(status.leader.value());
    answer.set_term(status.term.value());
    v1::MemberOverview& member = *answer.add_members();
    *member.mutable_diagnosis() = DiagnoseMember(options_, history_->disk());
    *member.mutable_integrity() = IntegrityOf(kernel_);
    member.set_version(member.diagnosis().version());
    member.set_applied_index(status.applied_index.value());
    member.set_revision(kernel_.store_status().revision().value());
    member.set_disk_bytes(status.disk_bytes);
    member.set_live_bytes(status.live_bytes);
    member.set_quota_bytes(status.quota_bytes);
    member.set_state_age_ms(StateAgeMs(kernel_));
    member.set_disk_free_bytes(member.diagnosis().disk_free_bytes());
    history_->AddSamplesAfter(request.samples_after_unix_ms(), &member);
    return answer.SerializeAsString();
  }

  const AdminOptions options_;
  Kernel& kernel_;
  MemberQueries& queries_;
  const AskUpgrade ask_upgrade_;
  const std::shared_ptr<SampleHistory> history_;
};

}  // namespace

void RegisterOverviewService(rpc::Server& server, const AdminOptions& options, MemberQueries& queries,
                             AskUpgrade ask_upgrade, std::function<RequestTotals()> requests) {
  const auto service =
      std::make_shared<OverviewService>(options, queries, std::move(ask_upgrade), std::move(requests));
  server.AddUnary<v1::GetOverviewRequest>("/cairn.v1.Overview/GetOverview", Rule::kClusterRead,
                                          [service](rpc::CallPtr call, v1::GetOverviewRequest& request) {
                                            service->Get(std::move(call), request);
                                          });
}

}  // namespace cairn::server
