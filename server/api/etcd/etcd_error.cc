#include "server/api/etcd/etcd_error.h"

#include <algorithm>
#include <string>

#include "boost/beast/http/status.hpp"
#include "nlohmann/json.hpp"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

constexpr std::string_view kEtcdStreamEndings[] = {"/watch", "/keepalive", "/snapshot", "/observe",
                                                   "/rangestream"};

int EtcdHttpStatusOf(GrpcCode code) {
  if (code == GrpcCode::kCancelled) return 499;
  if (code == GrpcCode::kFailedPrecondition) return 400;
  return HttpStatusOf(static_cast<absl::StatusCode>(code));
}

std::string NameOfHttpStatus(int status) {
  if (status == 499) return "Client Closed Request";
  const auto name = boost::beast::http::obsolete_reason(static_cast<boost::beast::http::status>(status));
  return {name.data(), name.size()};
}

void RewordEtcdRefusal(const Route& route, const RefusalText& refusal, HttpResponse* response) {
  const int status = response->status;
  *response = EtcdError(route, refusal.code, refusal.text);
  if (refusal.error == ClientError::kAuthRequired) response->status = status;
}

void RewordEtcdUnavailable(const Route& route, std::string_view why, HttpResponse* response) {
  *response = EtcdError(route, GrpcCode::kUnavailable, why);
}

}  // namespace

constexpr Dialect kEtcdDialect{.name = "etcd",
                               .has_fixed_texts = true,
                               .reword_refusal = RewordEtcdRefusal,
                               .reword_unavailable = RewordEtcdUnavailable};

HttpResponse EtcdError(const Route& route, GrpcCode code, std::string_view text) {
  using Json = nlohmann::ordered_json;
  const int status = EtcdHttpStatusOf(code);
  const bool is_stream = std::ranges::any_of(kEtcdStreamEndings,
                                             [&](std::string_view one) { return route.name.ends_with(one); });
  Json error = {{"code", static_cast<int>(code)}, {"message", std::string(text)}};
  // etcd 3.4 sends the other fields, and clients such as APISIX and Patroni 3.0 read them.
  if (is_stream) {
    error["grpc_code"] = static_cast<int>(code);
    error["http_code"] = status;
    error["http_status"] = NameOfHttpStatus(status);
  } else {
    error["error"] = std::string(text);
  }
  // The text may quote a request, which need not be UTF-8.
  std::string body = error.dump(-1, ' ', false, Json::error_handler_t::replace);
  if (is_stream) body = "{\"error\":" + body + "}\n";
  HttpResponse response = HttpResponse::Text(status, std::move(body));
  response.content_type = "application/json";
  return response;
}

}  // namespace cairn::server
