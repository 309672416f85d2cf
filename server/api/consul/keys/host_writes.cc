// What the routes of agents do in the store of keys and sessions.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/joint_result.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {

void ConsulStore::RenewBoundSessions(const std::string& node, absl::AnyInvocable<void(absl::Status)> done) {
  auto renew = [self = shared_from_this(),
                done = std::move(done)](const absl::StatusOr<ConsulFound>& found) mutable {
    if (!found.ok()) return done(found.status());
    JointResult renewals(std::move(done));
    for (const ConsulRow& row : found->rows) {
      internal::ConsulSession session;
      if (!session.ParseFromString(*row.value.bytes) || !IsBoundToHost(session)) continue;
      ++self->renewals_;
      self->options_.kernel->LeaseKeepAlive(
          self->options_.listener, storage::LeaseId(session.lease()),
          [end = renewals.Begin()](LeaseTime time) { end(ConsulStatusOf(time.error)); });
    }
  };
  reads_->Find(options_.listener,
               {{.space = storage::Space::kSystem, .prefix = storage::ConsulNodeKey(node, "")}},
               /*stale=*/true, std::move(renew));
}

void ConsulStore::RaiseFence(const HttpRequest& request, HttpReply reply) {
  constexpr uint32_t kLastSlot = 65'535;
  const std::string* text = request.Query("slot");
  uint32_t slot = 0;
  if (text == nullptr || !absl::SimpleAtoi(*text, &slot) || slot > kLastSlot)
    return reply(HttpResponse::Text(400, absl::StrCat("give ?slot a number from 0 to ", kLastSlot, "\n")));
  internal::ConsulCommand command;
  command.mutable_raise_fence()->set_agent(absl::StrCat(options_.callers.Of(request).node, ":", slot));
  const Caller caller = options_.listener.OnBehalfOf(reply.caller());
  Propose(caller, std::move(command), [reply = std::move(reply)](const absl::StatusOr<Result>& done) mutable {
    reply(done.ok() ? HttpResponse::Text(200, done->fence()) : ConsulError(done.status()));
  });
}

}  // namespace cairn::server
