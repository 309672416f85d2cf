#include "server/api/consul/registrations/check_reports.h"

#include <algorithm>
#include <functional>

#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;
using cairn::v1::InstanceState;

constexpr size_t kMaxCheckHints = 100'000;
// A report begins again so often if other requests register its instance meanwhile.
constexpr int kConsulAttempts = 100;

}  // namespace

void CheckReports::AddTo(HttpRouter& router) {
  const auto self = shared_from_this();
  // Older clients GET where Consul now wants PUT.
  for (const char* method : {"PUT", "GET"}) {
    for (const auto& [path, state] : {std::pair("/v1/agent/check/pass/*", v1::INSTANCE_STATE_PASSING),
                                      std::pair("/v1/agent/check/warn/*", v1::INSTANCE_STATE_WARNING),
                                      std::pair("/v1/agent/check/fail/*", v1::INSTANCE_STATE_CRITICAL)}) {
      router.Add(method, path, {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
                 std::bind_front(&CheckReports::ReportState, self, state));
    }
  }
  router.Add("PUT", "/v1/agent/check/update/*", {Rule::kServiceWrite, kNeverLimited},
             std::bind_front(&CheckReports::Update, self));
}

void CheckReports::ReportState(InstanceState state, const HttpRequest& request, HttpReply reply) {
  const std::string* note = request.Query("note");
  Report(options_->callers.Of(request).node, request.below, state, note == nullptr ? "" : *note,
         kConsulAttempts, std::move(reply));
}

void CheckReports::Update(const HttpRequest& request, HttpReply reply) {
  const auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  const auto state = ParseConsulStatus(ConsulTextOf(*body, "Status"));
  if (!state) return reply(HttpResponse::Text(400, "Status is passing, warning or critical\n"));
  Report(options_->callers.Of(request).node, request.below, *state, ConsulTextOf(*body, "Output"),
         kConsulAttempts, std::move(reply));
}

void CheckReports::Report(const std::string& node, const std::string& check, InstanceState state,
                          const std::string& note, int tries, HttpReply reply) {
  // A hint can be out of date, so it must never be the cause of a refusal.
  if (const auto hint = checks_.find({node, check}); hint != checks_.end()) {
    const v1::InstanceId& id = hint->second.instance;
    if (options_->allows(reply.caller(),
                         storage::Need::Service(internal::SERVICE_WRITE, id.namespace_(), id.service()))) {
      return SendReport(hint->second, node, check, state, note, tries, std::move(reply));
    }
  }
  const Caller caller = reply.caller();
  lookup_.WhenCurrent(caller, [self = shared_from_this(), node, check, state, note, tries,
                               reply = std::move(reply)](absl::Status status) mutable {
    if (!status.ok()) return reply(ConsulError(status));
    const std::optional<Reported> reported = self->FindReported(reply.caller(), node, check);
    if (!reported) return reply(ConsulError(UnknownConsulCheck(check)));
    self->SendReport(*reported, node, check, state, note, tries, std::move(reply));
  });
}

std::optional<CheckReports::Reported> CheckReports::FindReported(const Caller& caller,
                                                                 const std::string& node,
                                                                 const std::string& check) {
  ConsulInstances found = lookup_.WithCheck(node, check);
  std::erase_if(found, [&](const Instance& i) { return !ReportedCheck(check, i).has_value(); });
  // Instances of other APIs can have checks of the same name. Without authentication, the newest one counts.
  std::ranges::sort(found, std::greater(), &Instance::generation);
  const bool has_one_meaning = found.size() == 1 || !options_->auth_table().enabled();
  found = lookup_.MeantBy(caller, SharedId::kCheck, std::move(found));
  if (found.empty()) return std::nullopt;
  const auto chosen = found.begin();
  Reported reported;
  reported.check = ReportedCheck(check, *chosen).value_or("");
  reported.instance.set_namespace_(chosen->namespace_());
  reported.instance.set_service(chosen->service());
  reported.instance.set_id(chosen->id());
  reported.instance.set_generation(chosen->generation());
  if (has_one_meaning) {
    if (checks_.size() >= kMaxCheckHints) checks_.clear();
    checks_[{node, check}] = reported;
  }
  return reported;
}

void CheckReports::SendReport(const Reported& reported, const std::string& node, const std::string& check,
                              InstanceState state, const std::string& note, int tries, HttpReply reply) {
  v1::HeartbeatRequest call;
  v1::Heartbeat* beat = call.add_heartbeats();
  *beat->mutable_instance() = reported.instance;
  beat->set_check(reported.check);
  beat->set_state(state);
  beat->set_note(NoteOf(note));
  const Caller caller = reply.caller();
  options_->registry->Heartbeat(
      caller, std::move(call),
      [self = shared_from_this(), node, check, state, note, tries,
       reply = std::move(reply)](absl::StatusOr<v1::HeartbeatResponse> done) mutable {
        if (!done.ok()) return reply(ConsulError(done.status()));
        if (done->not_found().empty()) return reply(ConsulDone());
        self->checks_.erase({node, check});
        if (tries <= 1) return reply(ConsulError(UnknownConsulCheck(check)));
        self->Report(node, check, state, note, tries - 1, std::move(reply));
      });
}

}  // namespace cairn::server
