// Errors as the HTTP doors show them: {"code":"NOT_FOUND","message":"what happened","hint":"what to do"}.
// `code` is the name of a gRPC status code, so that all doors speak of the same errors.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_ERROR_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_ERROR_H_

#include <string>

#include "absl/status/status.h"
#include "proto/errors.h"
#include "server/access/refusal.h"
#include "server/access/route.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

// As google.rpc.Code maps to HTTP.
int HttpStatusOf(absl::StatusCode code);

// The object above, as text.
std::string JsonOfError(const absl::Status& status, const std::string& hint);
// With a hint of its own, or that of the code.
HttpResponse JsonError(const absl::Status& status, const std::string& hint = "");
// With another HTTP status than the code's.
HttpResponse JsonError(int http_status, const absl::Status& status, const std::string& hint);

// Words a refusal as the clients of the route's API expect it. With `from_script`, a browser shows no login
// dialog.
HttpResponse RefusalResponse(const Route& route, const Refusal& refusal, bool from_script);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_ERROR_H_
