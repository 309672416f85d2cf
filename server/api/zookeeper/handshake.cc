// Connection: sessions and logins.

#include <algorithm>

#include "server/access/network.h"
#include "server/api/zookeeper/connection.h"
#include "server/api/zookeeper/identities.h"
#include "server/services/access/fixed_token.h"
#include "server/services/access/jwt.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"

namespace cairn::zookeeper {
namespace {

constexpr size_t kSessionPasswordBytes = 16;

bool IsTemporary(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsResourceExhausted(status) || absl::IsDeadlineExceeded(status);
}

}  // namespace

void Connection::Handshake(std::string_view frame) {
  const std::optional<ConnectRequest> request = DecodeConnect(frame);
  if (!request.has_value()) return Drop("the first frame is malformed");
  const bool is_behind = request->last_zxid_seen > hub_.zxid();
  if (const std::string_view why = hub_.WhyNotServing(); !why.empty()) return Drop(why);
  if (!first_.synced && (request->session != 0 || is_behind)) return Sync();

  const uint64_t cluster = kernel().cluster_id();
  internal::ZooKeeperCommand command;
  std::string password(request->password);
  if (request->session != 0) {
    std::optional<StoredSession> session;
    if (!ReadState([&](storage::TableReader& tables) { session = FindSession(tables, request->session); }))
      return;
    if (!session.has_value() || session->record.password_digest() != SessionDigest(password, cluster))
      return RefuseSession(request->has_read_only_flag);
    internal::ZooKeeperCommand::Attach& attach = *command.mutable_attach();
    attach.set_session(request->session);
    attach.set_password_digest(session->record.password_digest());
  } else {
    password = hub_.dependencies().random_bytes(kSessionPasswordBytes);
    const absl::Duration timeout =
        std::min(std::max(absl::Milliseconds(request->timeout_ms), hub_.options().min_session_timeout),
                 hub_.options().max_session_timeout);
    internal::ZooKeeperCommand::Open& open = *command.mutable_open();
    open.set_password_digest(SessionDigest(password, cluster));
    open.set_timeout_ms(static_cast<int32_t>(absl::ToInt64Milliseconds(timeout)));
  }
  if (is_behind) return Drop("the client has seen a later zxid than this cluster has: restart the client");
  if (access_.has_caller()) {
    access_.KeepGrants();
  } else if (!TakeStrangersPlace(/*resumes=*/request->session != 0)) {
    return Drop("this address has opened too many sessions without a login: its clients must log in");
  }
  ProposeSession(*request, password, storage::CommandOf(command));
}

bool Connection::TakeStrangersPlace(bool resumes) {
  // Resumed sessions have their own places. Clients without a login at the same address cannot end them.
  const std::string group = NetworkOf(access_.peer().address) + (resumes ? " resumes" : "");
  const Strangers::Taken taken = hub_.strangers().Take(group, id_, kernel().loop().Now());
  if (const auto displaced = hub_.connections().find(taken.displaced); displaced != hub_.connections().end())
    displaced->second->Close();
  session_.stranger_place = taken.place;
  return taken.place != 0;
}

void Connection::ProposeSession(const ConnectRequest& request, const std::string& password,
                                internal::Command command) {
  kernel().Propose(
      access_.member(), std::move(command),
      Await([this, password, has_flag = request.has_read_only_flag, is_new = request.session == 0,
             proposed = kernel().loop().Now()](const storage::Result& applied) {
        const std::optional<internal::ZooKeeperResult> result = ResultOf(applied);
        if (!result.has_value()) return;
        if (result->status() == internal::ZooKeeperResult::IMPORTING)
          return Drop("an import is unfinished: let `cairn zookeeper import` end, or run it again");
        if (result->status() != internal::ZooKeeperResult::OK) return RefuseSession(has_flag);
        OnSession(*result, {result->timeout_ms(), result->session(), password, has_flag}, is_new, proposed);
      }));
}

void Connection::OnSession(const internal::ZooKeeperResult& result, const ConnectResponse& response,
                           bool is_new, absl::Duration proposed) {
  session_.id = result.session();
  session_.epoch = result.epoch();
  session_.timeout = absl::Milliseconds(result.timeout_ms());
  session_.origin = is_new ? Session::Origin::kOpenedHere : Session::Origin::kResumed;
  hub_.Bind(id_, session_.id);
  // Only a new lease is known to last. An attached one may be about to expire.
  session_.lease.emplace(kernel(), access_.member(), storage::LeaseId(result.lease()), session_.timeout,
                         is_new ? proposed : -absl::InfiniteDuration(),
                         SessionLease::Callbacks{.on_renewed =
                                                     [this] {
                                                       if (!output_.empty()) Wake();
                                                     },
                                                 .on_lost =
                                                     [this](std::string_view why) {
                                                       if (session_.is_closing && why.empty()) return;
                                                       why.empty() ? Close() : Drop(why);
                                                     }});
  // The wait for the answer must not count against the client's timeout.
  session_.lease->OnHeard();
  AppendConnectResponse(response, &output_);
  Consume();
}

void Connection::RefuseSession(bool has_read_only_flag) {
  const std::string password(kSessionPasswordBytes, '\0');
  AppendConnectResponse({.password = password, .has_read_only_flag = has_read_only_flag}, &output_);
  Consume();
  EndAfterOutput();
}

internal::Command Connection::CloseCommand() const {
  internal::ZooKeeperCommand command;
  command.mutable_close()->set_session(session_.id);
  command.mutable_close()->set_epoch(session_.epoch);
  return storage::CommandOf(command);
}

void Connection::LeaveSession(bool was_ending) {
  if (!session_.lease.has_value()) return;
  session_.lease->Stop();
  if (!access_.has_caller()) {
    // The line names no session, so that the log shows it only once a minute.
    if (!was_ending) {
      hub_.LogDrop(access_.peer().address, /*session=*/0,
                   "the client has not logged in: give it a certificate or a fixed token");
    }
    // A stranger's session must not outlive the stranger's place.
    if (session_.origin == Session::Origin::kOpenedHere && !session_.is_closing)
      return hub_.ProposeLater(CloseCommand());
  }
  if (const std::optional<SessionLease::End> end = session_.lease->Overstay())
    hub_.EndSessionAt(end->at, end->term, CloseCommand());
}

void Connection::CloseSession(int32_t xid) {
  session_.is_closing = true;
  kernel().Propose(access_.member(), CloseCommand(), Await([this, xid](const storage::Result& applied) {
                     const std::optional<internal::ZooKeeperResult> result = ResultOf(applied);
                     if (!result.has_value()) return;
                     if (result->status() != internal::ZooKeeperResult::OK) return Close();
                     session_.lease.reset();
                     // No event follows the last answer, so the answer may name this member's newest zxid.
                     EndAfterOutput();
                     Answer(xid, Code::kOk);
                   }));
}

// --- Logins ---

void Connection::Authenticate(const Request& request) {
  const std::string_view scheme = request.operation.path;
  // The connection has had its address and its certificate from the start.
  if (scheme == kIpScheme || (scheme == kX509Scheme && !access_.peer().certificate_names.empty()))
    return Answer(request.xid, Code::kOk);
  if (scheme != kDigestScheme)
    return FailAuthentication(request.xid, "the scheme of an auth request is unknown: use digest");
  const std::string_view credentials = request.operation.data.value_or("");
  if (!access_.AddDigest(credentials))
    return FailAuthentication(request.xid, "a connection can have 16 identities of 1,024 bytes");
  const size_t colon = credentials.find(':');
  const std::string_view secret = colon == std::string_view::npos ? "" : credentials.substr(colon + 1);
  if (!server::HasFormOfFixedToken(secret) && !server::HasFormOfJwt(secret))
    return Answer(request.xid, Code::kOk);
  LogInByToken(request.xid, credentials.substr(0, colon), secret);
}

void Connection::LogInByToken(int32_t xid, std::string_view user, std::string_view token) {
  if (access_.has_caller() && !access_.caller().user().empty()) {
    // A client repeats all its logins on each connection, and a JWT goes with any name.
    const bool are_jwts = access_.caller().jwt() != nullptr && server::HasFormOfJwt(token);
    if (are_jwts || access_.caller().user() == user) return Answer(xid, Code::kOk);
    return FailAuthentication(xid, "the connection has already logged in as another user");
  }
  auto on_login = [this, xid, user = std::string(user)](const absl::StatusOr<Caller>& caller) {
    if (IsTemporary(caller.status())) return Drop(std::string(caller.status().message()));
    if (!caller.ok() && !access_.has_caller())
      return FailAuthentication(xid, std::string(caller.status().message()));
    // For a client that needs no login, a secret of this form can be the ordinary password of an ACL.
    if (caller.ok() && !caller->user().empty() && caller->user() != user && caller->jwt() == nullptr)
      return FailAuthentication(xid, "the token belongs to another user");
    if (caller.ok()) SetCaller(*caller);
    // Clients ignore the zxid of this answer. The store may be ahead of the sent events here.
    Reply(xid, &output_).Finish(0, Code::kOk);
    Consume();
  };
  link_.LogIn(std::string(token), Await(std::move(on_login)));
}

void Connection::FailAuthentication(int32_t xid, std::string_view why) {
  hub_.LogDrop(access_.peer().address, session_.id, why);
  Reply(xid, &output_).Finish(0, Code::kAuthFailed);
  Consume();
  EndAfterOutput();
}

// --- Grants ---

void Connection::SetCaller(const Caller& caller) {
  access_.SetCaller(caller);
  hub_.strangers().Release(std::exchange(session_.stranger_place, 0));
}

bool Connection::Admit(const Request& request) {
  if (!access_.has_caller()) {
    if (std::exchange(first_.asked_gate, true)) {
      Answer(request.xid, Code::kNoAuth);
      return false;
    }
    // The cluster may have become open, or may have got a role `anonymous`.
    link_.LogIn({}, Await([this](const absl::StatusOr<Caller>& caller) {
                  if (caller.ok()) SetCaller(*caller);
                  if (IsTemporary(caller.status())) Drop(std::string(caller.status().message()));
                }));
    return false;
  }
  if (first_.synced && !access_.readable().everything()) access_.KeepGrants();
  if (access_.HasGrants(request)) {
    // A request that has waited for the disk is in the audit log already.
    if (first_.disk_waits == 0) access_.AuditReads(request);
    return true;
  }
  // This member may not have applied a new grant yet.
  if (!first_.synced) {
    Sync();
    return false;
  }
  access_.AuditRefusal(request);
  Answer(request.xid, Code::kNoAuth);
  return false;
}

}  // namespace cairn::zookeeper
