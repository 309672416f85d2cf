// /v1/acl: a caller can look at its own token. Users and roles are managed by cairn's own commands.
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/node_record.h"

namespace cairn::server {
namespace {

constexpr char kAnonymousAccessor[] = "00000000-0000-0000-0000-000000000002";  // Consul's

HttpResponse AclNotServed(bool auth_enabled) {
  // Clients of Consul recognise this status and text.
  if (!auth_enabled) return HttpResponse::Text(401, "ACL support disabled\n");
  return HttpResponse::Text(
      501, "Consul's tokens and policies are not managed here: use cairn user and cairn role\n");
}

std::string AclTime(int64_t unix_s) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(unix_s), absl::UTCTimeZone());
}

// The cluster stores only digests, so the secret can only come from the request.
std::string SecretOfRequest(const HttpRequest& request) {
  for (const std::string* token : {request.Query("token"), request.Header("x-consul-token")}) {
    if (token != nullptr && !token->empty()) return *token;
  }
  const std::string* header = request.Header("authorization");
  if (header == nullptr || absl::StartsWithIgnoreCase(*header, "basic ")) return "";
  return header->substr(header->rfind(' ') + 1);
}

// The first 16 digits are the id that `cairn user token list` shows.
std::string AccessorOfDigest(std::string_view digest) {
  const std::string hex = absl::BytesToHexString(std::string(digest));
  return absl::StrCat(hex.substr(0, 8), "-", hex.substr(8, 4), "-", hex.substr(12, 4), "-", hex.substr(16, 4),
                      "-", hex.substr(20, 12));
}

ConsulJson OwnTokenJson(const storage::AuthTable& table, const Caller& caller, const HttpRequest& request) {
  const std::string name(caller.user());
  ConsulJson roles = ConsulJson::array();
  if (const storage::AuthTable::User* user = table.FindUser(name)) {
    for (const std::string& role : user->record().roles()) {
      roles.push_back({{"ID", UuidOfName("role " + role)}, {"Name", role}});
    }
  }
  ConsulJson json = {{"AccessorID", name.empty() ? kAnonymousAccessor : UuidOfName("user " + name)},
                     {"SecretID", name.empty() ? "anonymous" : SecretOfRequest(request)},
                     {"Description", name.empty() ? "Anonymous Token" : "user " + name},
                     {"Policies", ConsulJson::array()},
                     {"Roles", std::move(roles)},
                     {"Local", false},
                     {"CreateTime", AclTime(0)},
                     {"CreateIndex", 1},
                     {"ModifyIndex", table.revision()}};
  if (const internal::TokenRecord* token = table.FindToken(caller.fixed_token())) {
    json["AccessorID"] = AccessorOfDigest(caller.fixed_token());
    json["CreateTime"] = AclTime(token->created_unix_s());
    if (!token->remark().empty()) json["Description"] = absl::StrCat("user ", name, ": ", token->remark());
    if (token->expires_unix_s() != 0) json["ExpirationTime"] = AclTime(token->expires_unix_s());
  }
  return json;
}

}  // namespace

void AddAclRoutes(HttpRouter& router, const ConsulOptionsPtr& options) {
  router.Add("GET", "/v1/acl/token/self", Rule::kLogin,
             [options](const HttpRequest& request, HttpReply reply) {
               const storage::AuthTable& table = options->auth_table();
               if (!table.enabled()) return reply(AclNotServed(/*auth_enabled=*/false));
               HttpResponse response = ConsulAnswer(OwnTokenJson(table, reply.caller(), request));
               response.headers.emplace_back("Cache-Control", "no-store");
               AddConsulHeaders(storage::Revision(1), static_cast<bool>(options->leader()), 0, &response);
               reply(std::move(response));
             });
  for (const char* method : {"GET", "PUT", "POST", "DELETE"}) {
    router.Add(method, "/v1/acl/*", Rule::kEverything, [options](const HttpRequest&, HttpReply reply) {
      reply(AclNotServed(options->auth_table().enabled()));
    });
  }
}

}  // namespace cairn::server
