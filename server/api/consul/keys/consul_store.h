// Consul's key-value store, transactions and sessions (docs/reference/consul.md lists the paths). A key is
// the key of that name in etcd's API; what Consul knows beside it stands in storage/tables/consul.
//
// Thread safety: the core loop's thread.
// Lifetime:      shared by the handlers that AddTo adds; what it was given outlives the router.
#ifndef CAIRN_SERVER_API_CONSUL_KEYS_CONSUL_STORE_H_
#define CAIRN_SERVER_API_CONSUL_KEYS_CONSUL_STORE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "proto/internal/consul.pb.h"
#include "server/api/consul/keys/store_reads.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

struct ConsulStoreStats {
  uint64_t changes = 0;  // proposed
  uint64_t renewals = 0;
  uint64_t reads = 0;
  uint64_t wakes = 0;  // looks of waiting queries that a change has caused
  size_t held_reads = 0;
};

class ConsulStore final : public std::enable_shared_from_this<ConsulStore> {
 public:
  explicit ConsulStore(const ConsulStoreOptions& options)
      : options_(options), reads_(std::make_shared<StoreReads>(options)) {}

  void AddTo(HttpRouter& router);
  ConsulStoreStats stats() const;

  // --- For the routes of agents (host_writes.cc) ---
  // Renews the sessions that host_binding.h has bound to the node. It reads the member's own state.
  void RenewBoundSessions(const std::string& node, absl::AnyInvocable<void(absl::Status)> done);
  void RaiseFence(const HttpRequest& request, HttpReply reply);
  StoreReads& reads() { return *reads_; }

 private:
  using Result = internal::ConsulResult;
  using Done = absl::AnyInvocable<void(absl::StatusOr<Result>)>;

  void Propose(const Caller& caller, internal::ConsulCommand command, Done done);

  // --- Keys (consul_kv.cc) ---
  void AddKeys(HttpRouter& router);
  // `keys` has the key or prefix of the path, and may have its form without doubled slashes.
  void GetKey(const HttpRequest& request, const std::vector<std::string>& keys, HttpReply reply);
  // These two apply the rules of doubled_slashes.h.
  void GetMergedKey(const HttpRequest& request, HttpReply reply);
  HttpHandler KeyWriter(void (ConsulStore::*write)(const HttpRequest&, HttpReply));
  void PutKey(const HttpRequest& request, HttpReply reply);
  void DeleteKey(const HttpRequest& request, HttpReply reply);
  // One operation, answered with true, false, or why it could not be tried.
  void ProposeOne(internal::ConsulOp op, HttpReply reply);

  // --- Transactions (consul_txn.cc) ---
  void AddTxn(HttpRouter& router);
  void Txn(const HttpRequest& request, HttpReply reply);

  // --- Sessions (consul_sessions.cc) ---
  void AddSessions(HttpRouter& router);
  void CreateSession(const HttpRequest& request, HttpReply reply);
  void RenewSession(const HttpRequest& request, HttpReply reply);
  std::string NewSessionId();
  // These two calls overlook what the caller may not see.
  bool IsNode(const Caller& caller, const std::string& name) const;
  // The instances whose checks the session names, into `session`.
  absl::Status FindChecks(const Caller& caller, internal::ConsulSession* session) const;
  bool Sees(const Caller& caller, const cairn::v1::Instance& instance) const;

  const ConsulStoreOptions options_;
  const std::shared_ptr<StoreReads> reads_;
  uint64_t changes_ = 0;
  uint64_t renewals_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_KEYS_CONSUL_STORE_H_
