// cairn.v1.Events, and the webhook.
#include "server/api/shared/protocol.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/api/events/event_lists.h"
#include "server/api/shared/service_door.h"
#include "server/services/events/troubles.h"
#include "server/services/webhook/deliveries.h"

namespace cairn::server {
namespace {

constexpr Setting kReceiversFile{
    .name = "receivers-file",
    .group = "Events",
    .placeholder = "FILE",
    .default_value = "",
    .description = "YAML file with the webhooks that get events. Give all members the same one",
    .check = [](const std::string& path) { return ReadReceivers(path).status(); }};

class EventsApi final : public Api {
 public:
  EventsApi(const ApiContext& context, rpc::Server& server)
      : context_(context),
        lists_(context.kernel, context.journal),
        deliveries_({context.kernel, context.queries, context.journal, context.journal_exchange, context.log,
                     context.options.name, context.options.of_protocols.Text(kReceiversFile)}) {
    server.AddUnary<v1::ListEventsRequest>("/cairn.v1.Events/ListEvents", kListsEvents,
                                           [this](rpc::CallPtr call, const v1::ListEventsRequest& request) {
                                             lists_.List(std::move(call), request);
                                           });
    server.AddUnary<v1::ListTroublesRequest>(
        "/cairn.v1.Events/ListTroubles", kListsEvents,
        [this](const rpc::CallPtr& call, const v1::ListTroublesRequest&) {
          call->Respond(context_.troubles.List(call->caller()));
        });
    AddMethod(server, deliveries_, "/cairn.v1.Events/TryReceiver", Rule::kClusterOperate,
              &Deliveries::TryReceiver);
  }

  void AddMetrics(MetricFamilies* out) const override {
    context_.journal.AddMetrics(out);
    deliveries_.AddMetrics(out);
  }

  void AddFindings(const Caller& caller, v1::DiagnoseResponse* out, std::function<void()> done) override {
    context_.troubles.AddFindings(caller, out);
    deliveries_.AddFindings(out);
    if (const absl::Status& problem = context_.journal.problem(); !problem.ok()) {
      v1::Finding& finding = *out->add_findings();
      finding.set_severity(v1::Finding::WARNING);
      finding.set_check("journal");
      finding.set_member_id(context_.kernel.self().value());
      finding.set_text(absl::StrCat("the journal of events cannot be written: ", problem.message()));
      finding.set_next_step(
          "free space on the data directory's disk, or mend the folder. The member works without it");
    }
    done();
  }

  void Stop() override {
    lists_.Stop();
    deliveries_.Stop();
  }

 private:
  // The answers have only what the caller may read, so the calls need no right of their own.
  static constexpr RouteRule kListsEvents{Rule::kServiceList, kReadsWithoutQuorum | kOnlyReads};

  const ApiContext& context_;
  EventLists lists_;
  Deliveries deliveries_;
};

std::unique_ptr<Api> StartEvents(const ApiContext& context, Listeners& listeners) {
  return std::make_unique<EventsApi>(context, listeners.grpc());
}

}  // namespace

extern const Protocol kEventsProtocol{.settings = {&kReceiversFile, 1}, .start = StartEvents};

}  // namespace cairn::server
