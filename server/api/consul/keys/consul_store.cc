#include "server/api/consul/keys/consul_store.h"

#include <utility>

#include "storage/tables/consul/consul_rules.h"

namespace cairn::server {

void ConsulStore::AddTo(HttpRouter& router) {
  AddKeys(router);
  AddTxn(router);
  AddSessions(router);
}

ConsulStoreStats ConsulStore::stats() const {
  ConsulStoreStats stats;
  stats.changes = changes_;
  stats.renewals = renewals_;
  stats.reads = reads_->reads();
  stats.wakes = reads_->wakes();
  stats.held_reads = reads_->blocking();
  return stats;
}

void ConsulStore::Propose(const Caller& caller, internal::ConsulCommand command, Done done) {
  ++changes_;
  options_.kernel->Propose(caller, storage::CommandOf(command),
                           [done = std::move(done)](storage::Result&& result) mutable {
                             if (result.error == ClientError::kQuotaExceeded)
                               return done(absl::ResourceExhaustedError(result.body));
                             if (result.error != ClientError::kOk) return done(ConsulStatusOf(result.error));
                             Result parsed;
                             if (!parsed.ParseFromString(result.body))
                               return done(absl::InternalError("the answer does not parse"));
                             done(std::move(parsed));
                           });
}

}  // namespace cairn::server
