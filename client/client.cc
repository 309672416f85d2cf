#include "client/client.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/backoff.h"
#include "client/endpoint.h"
#include "common/saved_text.h"
#include "proto/errors.h"

namespace cairn::client {
namespace {

using etcdserverpb::RequestOp;

// A read moves on from a member that does not answer, but not from one that is merely slow.
constexpr absl::Duration kShortestAttempt = absl::Seconds(1);
// A call asks no member again in its last moment. The deadline would cut that attempt short, which hides the
// members' refusal, and leaves the outcome of a write unknown.
constexpr absl::Duration kLastMoment = absl::Milliseconds(250);

Deadline DeadlineIn(absl::Duration time) {
  return std::chrono::system_clock::now() + absl::ToChronoMicroseconds(time);
}

absl::Duration Until(Deadline deadline) {
  return absl::FromChrono(deadline - std::chrono::system_clock::now());
}

template <typename Ops>
bool OnlyRanges(const Ops& ops) {
  return std::all_of(ops.begin(), ops.end(), [](const RequestOp& op) { return op.has_request_range(); });
}

ClientTlsFiles TlsFilesOf(const ClientOptions& options) {
  return {options.ca_file, options.cert_file, options.key_file};
}

absl::Status CheckLoginOptions(const ClientOptions& options) {
  if (options.user.empty() && !options.password.empty()) {
    return absl::InvalidArgumentError("a password needs a user");
  }
  if (options.token_file.empty()) return absl::OkStatus();
  if (!options.user.empty()) return absl::InvalidArgumentError("give a user or a token file, not both");
  return ReadTokenFile(options.token_file).status();
}

absl::StatusOr<ClientOptions> ParseOptions(const ClientOptions& options) {
  const bool prefers_tls = !options.ca_file.empty() || !options.cert_file.empty();
  ClientOptions parsed = options;
  if (parsed.endpoints.empty()) parsed.endpoints.emplace_back(kDefaultEndpoint);
  for (std::string& endpoint : parsed.endpoints) {
    absl::StatusOr<std::string> address =
        prefers_tls ? ParseEndpointPreferringTls(endpoint) : ParseEndpoint(endpoint);
    if (!address.ok()) return address.status();
    endpoint = *std::move(address);
  }
  if (parsed.timeout <= absl::ZeroDuration() || parsed.connect_timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("a timeout must be more than zero");
  }
  if (parsed.return_within <= absl::ZeroDuration())
    return absl::InvalidArgumentError("return_within must be more than zero");
  return parsed;
}

// AuthStatus needs no login. With this metadata, only a member that reaches a quorum answers it.
bool Serves(grpc::ClientContext& context, const Endpoint& endpoint, absl::Duration timeout) {
  context.AddMetadata("hasleader", "true");
  context.AddMetadata("cairn-linearizable", "true");
  context.set_deadline(DeadlineIn(timeout));
  context.set_wait_for_ready(true);  // The channel may still remember the member's failure.
  etcdserverpb::AuthStatusResponse response;
  return endpoint.auth().AuthStatus(&context, etcdserverpb::AuthStatusRequest(), &response).ok();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Client::Create(const ClientOptions& options) {
  const absl::StatusOr<ClientOptions> parsed = ParseOptions(options);
  if (!parsed.ok()) return parsed.status();
  if (absl::Status status = CheckTlsFiles(TlsFilesOf(options)); !status.ok()) return status;
  if (absl::Status status = CheckLoginOptions(options); !status.ok()) return status;
  return std::unique_ptr<Client>(new Client(*parsed, nullptr));
}

absl::StatusOr<std::unique_ptr<Client>> Client::CreateWithSameLogin(const ClientOptions& options) {
  const absl::StatusOr<ClientOptions> parsed = ParseOptions(options);
  if (!parsed.ok()) return parsed.status();
  return std::unique_ptr<Client>(new Client(*parsed, &login_));
}

Client::Client(const ClientOptions& options, Login* shared_login)
    : options_(options),
      endpoints_(options.endpoints, TlsFilesOf(options), /*first=*/0, options.timeout),
      own_login_(TokenSource(), /*rotates=*/!options.token_file.empty()),
      login_(shared_login != nullptr ? *shared_login : own_login_),
      homecoming_(endpoints_, options.return_within,
                  [this](grpc::ClientContext& context, const Endpoint& endpoint) {
                    return Serves(context, endpoint, options_.timeout);
                  }) {
  if (!options.starts_with_first_endpoint) endpoints_.Shuffle();
}

Login::Fetch Client::TokenSource() {
  if (!options_.token_file.empty()) return [this](Deadline) { return ReadTokenFile(options_.token_file); };
  if (options_.password.empty()) return nullptr;
  return [this](Deadline deadline) { return Authenticate(deadline); };
}

absl::StatusOr<std::string> Client::Authenticate(Deadline deadline) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(options_.user);
  request.set_password(options_.password);
  etcdserverpb::AuthenticateResponse response;
  Login no_login(nullptr);
  const absl::Status status = RunUntil(deadline, no_login, CallKind::kRead,
                                       [&](grpc::ClientContext& context, const Endpoint& endpoint) {
                                         return endpoint.auth().Authenticate(&context, request, &response);
                                       });
  if (status.ok()) return response.token();
  const std::string text(status.message());
  if (text == InfoOf(ClientError::kAuthNotEnabled).text) return std::string();
  if (text != InfoOf(ClientError::kNotSupportedForLearner).text) return status;
  return absl::Status(status.code(), text + ": a learner logs nobody in, so add a voter to the endpoints");
}

absl::StatusOr<std::string> Client::Token() {
  const CallScope waiting(options_);
  return login_.Token(DeadlineIn(options_.timeout));
}

absl::Status Client::Run(CallKind kind, const Attempt& attempt) {
  const CallScope waiting(options_);
  return RunUntil(DeadlineIn(options_.timeout), login_, kind, attempt);
}

void Client::RunBeforeClosing(absl::Duration limit, const Attempt& attempt) {
  if (Until(skips_closing_until_) > absl::ZeroDuration()) return;
  if (!RunUntil(DeadlineIn(limit), login_, CallKind::kRead, attempt).ok())
    skips_closing_until_ = DeadlineIn(5 * limit);
}

absl::Status Client::RunUntil(Deadline deadline, Login& login, CallKind kind, const Attempt& attempt) {
  const absl::Duration last_moment = std::min(kLastMoment, Until(deadline) / 10);
  int new_logins = 0;
  absl::Duration backoff = kFirstBackoff;
  absl::Status last;      // OK: nobody has taken a connection yet
  bool in_doubt = false;  // an attempt may have been carried out, whatever became of those after it
  // The error of an earlier attempt says more than a member that is down.
  const auto failure = [&] { return last.ok() ? endpoints_.NoConnection(patience()) : last; };
  for (size_t failed = 1;;) {
    const Endpoint& endpoint = endpoints_.current();
    const bool alone = endpoints_.size() == 1;
    if (!endpoint.Connect(alone ? deadline : std::min(deadline, DeadlineIn(options_.connect_timeout)))) {
      if (!options_.insistent && failed >= endpoints_.size()) return failure();
    } else {
      const absl::StatusOr<std::string> token = login.Token(deadline);
      if (!token.ok()) return in_doubt ? WithUnknownOutcome(token.status()) : token.status();
      // The login may have found that this member does not serve.
      if (!token->empty() && &endpoint != &endpoints_.current()) continue;
      grpc::ClientContext context;
      AddToken(context, *token);
      const bool cut_short = kind != CallKind::kWrite && !alone;
      context.set_deadline(
          cut_short ? std::min(deadline,
                               DeadlineIn(std::max(options_.timeout / endpoints_.size(), kShortestAttempt)))
                    : deadline);
      grpc::Status status = attempt(context, endpoint);
      if (status.ok()) return absl::OkStatus();
      if (login.ForgetIfRefused(*token, status) && ++new_logins <= kMaxNewLogins) {
        // A member that also refuses the new token may be behind its cluster.
        if (new_logins > 1) endpoints_.MoveOnFrom(endpoint);
        continue;
      }
      if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
        // It says no more than that, whether grpc++ or the member has ended the call. Who has others to ask
        // does that first.
        const bool ask_why = !cut_short || Until(deadline) <= absl::ZeroDuration();
        status = {status.error_code(),
                  absl::StrCat("no answer from ", endpoint.address(),
                               ask_why ? absl::StrCat(" (", endpoint.WhyNot(patience(), *token), ")") : "")};
      }
      in_doubt |= kind != CallKind::kRead && MayHaveHappened(status);
      last = ToAbslStatus(status, in_doubt);
      const AfterFailure judgement = Judge(kind, status);
      if (judgement == AfterFailure::kGiveUp) {
        // It may be cut off from its cluster, and stay so: the next call begins elsewhere.
        if (MayHaveHappened(status)) endpoints_.MoveOnFrom(endpoint);
        return last;
      }
      if (judgement == AfterFailure::kTryNext && failed >= endpoints_.size()) return last;
    }
    endpoints_.MoveOnFrom(endpoint);
    const absl::Duration left = Until(deadline);
    if (left <= absl::ZeroDuration()) return failure();
    if (failed % endpoints_.size() == 0) {  // all have been asked once more
      const absl::Duration pause = WithJitter(backoff);
      std::this_thread::sleep_for(absl::ToChronoMicroseconds(std::min(pause, left)));
      if (Until(deadline) <= last_moment) return failure();
      backoff = std::min(backoff * 2, kLongestBackoff);
    }
    ++failed;
  }
}

absl::StatusOr<etcdserverpb::RangeResponse> Client::Range(const etcdserverpb::RangeRequest& request) {
  return Call<etcdserverpb::RangeResponse>(CallKind::kRead,
                                           [&](auto& context, auto& endpoint, auto* response) {
                                             return endpoint.kv().Range(&context, request, response);
                                           });
}

absl::StatusOr<etcdserverpb::PutResponse> Client::Put(const etcdserverpb::PutRequest& request) {
  return Call<etcdserverpb::PutResponse>(CallKind::kWrite,
                                         [&](auto& context, auto& endpoint, auto* response) {
                                           return endpoint.kv().Put(&context, request, response);
                                         });
}

absl::StatusOr<etcdserverpb::DeleteRangeResponse> Client::DeleteRange(
    const etcdserverpb::DeleteRangeRequest& request) {
  return Call<etcdserverpb::DeleteRangeResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.kv().DeleteRange(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::TxnResponse> Client::Txn(const etcdserverpb::TxnRequest& request) {
  const bool reads = OnlyRanges(request.success()) && OnlyRanges(request.failure());
  return Call<etcdserverpb::TxnResponse>(reads ? CallKind::kRead : CallKind::kWrite,
                                         [&](auto& context, auto& endpoint, auto* response) {
                                           return endpoint.kv().Txn(&context, request, response);
                                         });
}

absl::StatusOr<etcdserverpb::CompactionResponse> Client::Compact(
    const etcdserverpb::CompactionRequest& request) {
  return Call<etcdserverpb::CompactionResponse>(CallKind::kWrite,
                                                [&](auto& context, auto& endpoint, auto* response) {
                                                  return endpoint.kv().Compact(&context, request, response);
                                                });
}

absl::StatusOr<etcdserverpb::LeaseGrantResponse> Client::LeaseGrant(
    const etcdserverpb::LeaseGrantRequest& request) {
  return Call<etcdserverpb::LeaseGrantResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.lease().LeaseGrant(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::LeaseRevokeResponse> Client::LeaseRevoke(int64_t id) {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(id);
  return Call<etcdserverpb::LeaseRevokeResponse>(
      CallKind::kWrite, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.lease().LeaseRevoke(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::LeaseKeepAliveResponse> Client::LeaseKeepAlive(int64_t id) {
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(id);
  auto answer = Call<etcdserverpb::LeaseKeepAliveResponse>(
      CallKind::kRepeatableWrite,
      [&](grpc::ClientContext& context, const Endpoint& endpoint, auto* response) {
        const auto stream = endpoint.lease().LeaseKeepAlive(&context);
        const bool answered = stream->Write(request) && stream->Read(response);
        stream->WritesDone();
        if (answered) context.TryCancel();  // the answer is all that was wanted
        const grpc::Status end = stream->Finish();
        if (answered) return grpc::Status::OK;
        return end.ok() ? grpc::Status(grpc::StatusCode::UNAVAILABLE, "the stream ended without an answer")
                        : end;
      });
  if (answer.ok() && answer->ttl() <= 0) {
    const ErrorInfo& gone = InfoOf(ClientError::kLeaseNotFound);
    return absl::NotFoundError(std::string(gone.text));
  }
  return answer;
}

absl::StatusOr<etcdserverpb::LeaseTimeToLiveResponse> Client::LeaseTimeToLive(int64_t id, bool with_keys) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(with_keys);
  return Call<etcdserverpb::LeaseTimeToLiveResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.lease().LeaseTimeToLive(&context, request, response);
      });
}

absl::StatusOr<etcdserverpb::LeaseLeasesResponse> Client::LeaseLeases() {
  return Call<etcdserverpb::LeaseLeasesResponse>(
      CallKind::kRead, [&](auto& context, auto& endpoint, auto* response) {
        return endpoint.lease().LeaseLeases(&context, etcdserverpb::LeaseLeasesRequest(), response);
      });
}

}  // namespace cairn::client
