#include "server/wire/http/http_error.h"

#include "nlohmann/json.hpp"
#include "server/access/refusal.h"

namespace cairn::server {
namespace {

std::string HintOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return "correct the request; sending it again as it is will not help";
    case absl::StatusCode::kNotFound:
      return "check the name, or register it first";
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kAborted:
      return "read the present state, then decide anew";
    case absl::StatusCode::kResourceExhausted:
      return "send less at once, or later";
    case absl::StatusCode::kUnavailable:
      return "try again shortly, or ask another member";
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
      return "the outcome is not known: read the present state, then try again";
    case absl::StatusCode::kUnimplemented:
      return "this version does not have it";
    default:
      return "look at the log of the member that answered";
  }
}

}  // namespace

int HttpStatusOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kOk:
      return 200;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kFailedPrecondition:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

std::string JsonOfError(const absl::Status& status, const std::string& hint) {
  using Json = nlohmann::ordered_json;
  const Json json = {{"code", absl::StatusCodeToString(status.code())},
                     {"message", std::string(status.message())},
                     {"hint", hint.empty() ? HintOf(status.code()) : hint}};
  // What a client sent may stand in a message, and need not be UTF-8.
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

HttpResponse JsonError(int http_status, const absl::Status& status, const std::string& hint) {
  HttpResponse response = HttpResponse::Text(http_status, JsonOfError(status, hint) + "\n");
  response.content_type = "application/json";
  return response;
}

HttpResponse JsonError(const absl::Status& status, const std::string& hint) {
  return JsonError(HttpStatusOf(status.code()), status, hint);
}

HttpResponse RefusalResponse(const Route& route, const Refusal& refusal, bool from_script) {
  const RefusalText described = DescribeRefusal(&route, refusal);
  const absl::Status status(static_cast<absl::StatusCode>(described.code), described.text);
  const bool lacks_right =
      described.code == GrpcCode::kPermissionDenied && refusal.error != ClientError::kCertificateRequired;
  const bool lacks_login = described.code == GrpcCode::kUnauthenticated;
  const int code = refusal.error == ClientError::kAuthRequired ? 403 : HttpStatusOf(status.code());
  HttpResponse response =
      JsonError(code, status,
                lacks_right   ? "an operator can give the right with cairn role grant"
                : lacks_login ? "log in with curl --user NAME, or with the header Authorization: Bearer TOKEN"
                              : "");
  if (route.dialect->reword_refusal != nullptr) route.dialect->reword_refusal(route, described, &response);
  if (refusal.error == ClientError::kRateLimit) response.headers.emplace_back("retry-after", "1");
  if (response.status == 401) {
    response.headers.emplace_back("www-authenticate", from_script
                                                          ? R"(Bearer realm="cairn")"
                                                          : R"(Basic realm="cairn", charset="UTF-8")");
  }
  return response;
}

}  // namespace cairn::server
