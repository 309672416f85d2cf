#include "server/api/access/token_service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/hex.h"
#include "proto/cairn/v1/access.pb.h"
#include "server/api/access/root_rule.h"
#include "server/api/shared/service_door.h"
#include "server/services/access/fixed_token.h"

namespace cairn::server {
namespace {

void DescribeToken(const std::string& digest, const std::string& remark, int64_t created_s, int64_t expires_s,
                   v1::FixedToken* token) {
  token->set_id(absl::BytesToHexString(digest.substr(0, kTokenIdBytes)));
  token->set_remark(remark);
  token->set_created_unix_s(created_s);
  token->set_expires_unix_s(expires_s);
}

void AddToken(Accounts& accounts, const rpc::CallPtr& call, v1::AddTokenRequest& request) {
  constexpr size_t kMaxRemarkBytes = 256;
  constexpr int64_t kMaxTtlSeconds = int64_t{100} * 365 * 24 * 3600;
  const Secret secret = request.token().empty() ? NewFixedToken() : Secret::Take(request.mutable_token());
  if (!HasFormOfFixedToken(secret.Reveal()))
    return call->Finish(GrpcCode::kInvalidArgument, "cairn: a fixed token must be a UUID");
  if (request.remark().size() > kMaxRemarkBytes)
    return call->Finish(GrpcCode::kInvalidArgument, "cairn: a token's remark can have 256 bytes");
  if (request.ttl_s() < 0 || request.ttl_s() > kMaxTtlSeconds) {
    return call->Finish(GrpcCode::kInvalidArgument,
                        "cairn: a token's lifetime must be from 1 second to 100 years, or 0 for no end");
  }
  internal::AuthCommand::FixedToken token;
  token.set_user(request.user());
  token.set_ttl_s(request.ttl_s());
  token.set_remark(request.remark());
  accounts.AddFixedToken(call->caller(), std::move(token), secret,
                         [call, secret](ClientError error, const internal::AuthCommand::FixedToken& added) {
                           if (error != ClientError::kOk) return Fail(*call, StatusOf(error));
                           v1::AddTokenResponse response;
                           response.set_token(std::string(secret.Reveal()));
                           DescribeToken(added.digest(), added.remark(), added.created_unix_s(),
                                         added.ttl_s() == 0 ? 0 : added.created_unix_s() + added.ttl_s(),
                                         response.mutable_info());
                           call->Respond(response);
                         });
}

void ListTokens(Accounts& accounts, const rpc::CallPtr& call, v1::ListTokensRequest& request) {
  accounts.Read(call->caller(), storage::Need::Kind::kRoot, "",
                [&accounts, call, user = request.user()](ClientError error, const storage::AuthTable& table) {
                  if (error == ClientError::kOk && table.FindUser(user) == nullptr)
                    error = ClientError::kUserNotFound;
                  if (error != ClientError::kOk) return Fail(*call, StatusOf(error));
                  v1::ListTokensResponse response;
                  for (const std::string& digest : table.FixedTokensOf(user)) {
                    const internal::TokenRecord& token = *table.FindToken(digest);
                    if (accounts.HasEnded(token)) continue;
                    DescribeToken(digest, token.remark(), token.created_unix_s(), token.expires_unix_s(),
                                  response.add_tokens());
                  }
                  call->Respond(response);
                });
}

void RemoveToken(Accounts& accounts, const rpc::CallPtr& call, v1::RemoveTokenRequest& request) {
  if (request.id().size() != 2 * kTokenIdBytes || !std::ranges::all_of(request.id(), absl::ascii_isxdigit)) {
    return call->Finish(GrpcCode::kInvalidArgument,
                        "cairn: a token's id has 16 hexadecimal digits: see cairn user token list");
  }
  internal::AuthCommand change;
  change.mutable_remove_fixed_token()->set_user(request.user());
  change.mutable_remove_fixed_token()->set_digest(HexToBytes(request.id()));
  accounts.Change(call->caller(), std::move(change), [call](const storage::Result& result) {
    if (result.error != ClientError::kOk) return Fail(*call, StatusOf(result.error));
    call->Respond(v1::RemoveTokenResponse());
  });
}

}  // namespace

void RegisterTokenCalls(rpc::Server& server, Accounts& accounts) {
  server.AddUnary<v1::AddTokenRequest>(
      "/cairn.v1.Access/AddToken", kRootCall,
      [&accounts](const rpc::CallPtr& call, auto& request) { AddToken(accounts, call, request); });
  server.AddUnary<v1::ListTokensRequest>(
      "/cairn.v1.Access/ListTokens", kRootCall,
      [&accounts](const rpc::CallPtr& call, auto& request) { ListTokens(accounts, call, request); });
  server.AddUnary<v1::RemoveTokenRequest>(
      "/cairn.v1.Access/RemoveToken", kRootCall,
      [&accounts](const rpc::CallPtr& call, auto& request) { RemoveToken(accounts, call, request); });
}

}  // namespace cairn::server
