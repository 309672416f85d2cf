// A client of a cairn cluster (or of etcd: it is the same API).
//
//   auto client = Client::Create({.endpoints = {"10.0.0.1:2379", "10.0.0.2:2379"}});
//   if (!client.ok()) return client.status();
//   etcdserverpb::PutRequest put;
//   put.set_key("greeting");
//   put.set_value("hello");
//   absl::StatusOr<etcdserverpb::PutResponse> answer = (*client)->Put(put);
//
// Calls block until they are answered or their time is up. When a member fails, the next one of the list is
// asked: reads are repeated, and so are writes that may be done twice without harm; any other write is sent
// again only when it was surely not carried out. Of the error of a write whose fate is not known,
// OutcomeUnknown(status) of client/error.h is true.
//
// Thread safety: all methods from any thread.
// Lifetime:      Watcher, LeaseKeeper and RegistryClient borrow the client; it must outlive them.
#ifndef CAIRN_CLIENT_CLIENT_H_
#define CAIRN_CLIENT_CLIENT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/endpoint_pool.h"
#include "client/error.h"
#include "client/homecoming.h"
#include "client/login.h"
#include "proto/cairn/v1/admin.pb.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::client {

struct ClientOptions {
  std::vector<std::string> endpoints;  // as client/endpoint.h reads them; none = 127.0.0.1:2379
  // Of a call with all its attempts. One that fails may take a tenth more, to learn why.
  absl::Duration timeout = absl::Seconds(5);
  absl::Duration connect_timeout = absl::Seconds(2);  // of one member, while there are others to ask
  // Members that take no connection are tried again until the timeout. False: once each, for whoever wants to
  // know whether they are there.
  bool insistent = true;
  // Watches wait however long no member serves them. This is told why, from the thread that waits, once all
  // have been tried; again only when the reason is another one, or the watch has stood in between.
  std::function<void(const absl::Status&)> on_trouble = nullptr;

  // TLS. An endpoint "https://..." uses it, and "http://..." does not. An endpoint without a scheme uses it
  // if `ca_file` or `cert_file` is set. The files are in PEM format. The client reads them again every 5 s.
  std::string ca_file = {};    // the authorities that may sign a member's certificate; empty = the system's
  std::string cert_file = {};  // the client's certificate; its common name can be the login
  std::string key_file = {};   // the private key of `cert_file`

  // The login. The client logs in before its first call, and again when a member refuses its token.
  std::string user = {};
  std::string password = {};
  // A file with a token, in place of `user` and `password`. It is read again when a member refuses the token.
  std::string token_file = {};

  // By default, the client uses the members in a random order, so that many clients spread over the cluster.
  bool starts_with_first_endpoint = false;
  // After a failure, the client returns to its first member if that one serves again. Each try comes after a
  // random time between a fifth of this and all of it. absl::InfiniteDuration() means never.
  absl::Duration return_within = absl::Minutes(5);
  // A thread runs it with true before it waits for an answer, a login or a stream's connection, and with
  // false afterwards. Such waits can nest.
  std::function<void(bool has_begun)> on_call = nullptr;
};

// Tells ClientOptions::on_call of a wait that lasts as long as this object.
class CallScope {
 public:
  explicit CallScope(const ClientOptions& options) : on_call_(options.on_call) {
    if (on_call_) on_call_(true);
  }
  ~CallScope() {
    if (on_call_) on_call_(false);
  }
  CallScope(const CallScope&) = delete;
  CallScope& operator=(const CallScope&) = delete;

 private:
  const std::function<void(bool)>& on_call_;
};

class Client {
 public:
  // Does not connect yet: INVALID_ARGUMENT for bad options is the only error.
  static absl::StatusOr<std::unique_ptr<Client>> Create(const ClientOptions& options);

  // Returns a client that shares this client's login, which must outlive it. It ignores the login in
  // `options`, and uses the TLS files without checking them. Only this client's endpoints get the password,
  // so the new client can also call a learner, which logs nobody in.
  absl::StatusOr<std::unique_ptr<Client>> CreateWithSameLogin(const ClientOptions& options);

  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // --- Keys ---
  absl::StatusOr<etcdserverpb::RangeResponse> Range(const etcdserverpb::RangeRequest& request);
  absl::StatusOr<etcdserverpb::PutResponse> Put(const etcdserverpb::PutRequest& request);
  absl::StatusOr<etcdserverpb::DeleteRangeResponse> DeleteRange(
      const etcdserverpb::DeleteRangeRequest& request);
  // Repeated like a read when neither branch can change anything.
  absl::StatusOr<etcdserverpb::TxnResponse> Txn(const etcdserverpb::TxnRequest& request);
  absl::StatusOr<etcdserverpb::CompactionResponse> Compact(const etcdserverpb::CompactionRequest& request);

  // --- Leases (to keep one alive in the background: client/lease_keeper.h) ---
  absl::StatusOr<etcdserverpb::LeaseGrantResponse> LeaseGrant(const etcdserverpb::LeaseGrantRequest& request);
  absl::StatusOr<etcdserverpb::LeaseRevokeResponse> LeaseRevoke(int64_t id);
  // NOT_FOUND when the lease is gone.
  absl::StatusOr<etcdserverpb::LeaseKeepAliveResponse> LeaseKeepAlive(int64_t id);
  // TTL -1 when there is no such lease.
  absl::StatusOr<etcdserverpb::LeaseTimeToLiveResponse> LeaseTimeToLive(int64_t id, bool with_keys);
  absl::StatusOr<etcdserverpb::LeaseLeasesResponse> LeaseLeases();

  // --- The cluster, by etcd's API (client_cluster.cc) ---
  // Without `linearizable`: as the member that answers knows it, also when there is no quorum.
  absl::StatusOr<etcdserverpb::MemberListResponse> MemberList(bool linearizable = true);
  absl::StatusOr<etcdserverpb::MemberAddResponse> MemberAdd(const etcdserverpb::MemberAddRequest& request);
  absl::StatusOr<etcdserverpb::MemberRemoveResponse> MemberRemove(uint64_t id);
  absl::StatusOr<etcdserverpb::MemberUpdateResponse> MemberUpdate(
      const etcdserverpb::MemberUpdateRequest& request);
  absl::StatusOr<etcdserverpb::MemberPromoteResponse> MemberPromote(uint64_t id);
  // Of the member that answers: give the client one endpoint to ask a certain one.
  absl::StatusOr<etcdserverpb::StatusResponse> Status();
  absl::StatusOr<etcdserverpb::AlarmResponse> Alarms();
  // Gives the alarms that were cleared. Member 0: of all members; type NONE: of all types.
  absl::StatusOr<etcdserverpb::AlarmResponse> DisarmAlarms(uint64_t member, etcdserverpb::AlarmType type);
  // Nothing in cairn needs it; etcd's members do.
  absl::StatusOr<etcdserverpb::DefragmentResponse> Defragment();
  absl::StatusOr<etcdserverpb::HashKVResponse> HashKv(int64_t revision);
  // The leader has to be among the endpoints.
  absl::Status MoveLeader(uint64_t target);

  // A backup of the whole state, in parts, in order. `on_part` gets the bytes and how many are to come; an
  // error of it ends the call with that error. Has no time limit as a whole: it fails when nothing comes for
  // the client's timeout, and for half a minute at least. Once a part has come, a failure is final: what was
  // received is of no use. From the first member that knows a leader; IsNoLeader(status) of client/error.h is
  // true when none does. Without `needs_leader` from any: the newest writes may be missing.
  using OnSnapshotPart = std::function<absl::Status(const etcdserverpb::SnapshotResponse& part)>;
  absl::Status Snapshot(const OnSnapshotPart& on_part, bool needs_leader = true);

  // --- The cluster, by cairn's own API; UNIMPLEMENTED by etcd ---
  // How far the others are, only the leader knows: give the client its endpoint alone to hear it.
  absl::StatusOr<v1::ListMembersResponse> ListMembers();
  absl::StatusOr<v1::AddMemberResponse> AddMember(const v1::AddMemberRequest& request);
  absl::StatusOr<v1::ReplaceMemberResponse> ReplaceMember(const v1::ReplaceMemberRequest& request);
  // Of the member that answers, as Status.
  absl::StatusOr<v1::GetIntegrityResponse> GetIntegrity();
  absl::StatusOr<v1::DiagnoseResponse> Diagnose();
  absl::StatusOr<v1::GetUpgradeResponse> GetUpgrade();
  // Retried like a read, because a second request changes nothing.
  absl::StatusOr<v1::FinishUpgradeResponse> FinishUpgrade();

  // The token that calls carry. Logs in if that has not happened yet. Empty if auth is off, or if the options
  // have neither a password nor a token file.
  absl::StatusOr<std::string> Token();

  const ClientOptions& options() const { return options_; }
  EndpointPool& endpoints() { return endpoints_; }

  // --- For calls of other services (client/registry_client.h) ---
  using Attempt = std::function<grpc::Status(grpc::ClientContext&, const Endpoint&)>;
  // Attempts on one member after another, by the rules of client/error.h, until the time is up.
  absl::Status Run(CallKind kind, const Attempt& attempt);
  // The same for a call that may be lost, within `limit`. After one such call has failed, those of the next
  // seconds are not sent, so that a program ends quickly during an outage.
  void RunBeforeClosing(absl::Duration limit, const Attempt& attempt);
  Login& login() { return login_; }
  // For learning why a call has failed.
  absl::Duration patience() const { return options_.timeout / 10; }

 private:
  // `shared_login` is null for a client with a login of its own.
  Client(const ClientOptions& options, Login* shared_login);

  Login::Fetch TokenSource();
  absl::StatusOr<std::string> Authenticate(Deadline deadline);
  absl::Status RunUntil(Deadline deadline, Login& login, CallKind kind, const Attempt& attempt);

  template <typename Response>
  absl::StatusOr<Response> Call(
      CallKind kind,
      const std::function<grpc::Status(grpc::ClientContext&, const Endpoint&, Response*)>& attempt) {
    Response response;
    absl::Status status = Run(kind, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
      response.Clear();
      return attempt(context, endpoint, &response);
    });
    if (!status.ok()) return status;
    return response;
  }

  const ClientOptions options_;
  EndpointPool endpoints_;
  std::atomic<Deadline> skips_closing_until_ = Deadline();
  Login own_login_;
  Login& login_;           // `own_login_`, or another client's
  Homecoming homecoming_;  // It comes last, because its thread uses the other fields.
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLIENT_H_
