// Serves HTTP requests on the HTTP/2 connections of an rpc::Server. Internal to server/wire/http.
//
// A connection counts in the HTTP server's limits from its first HTTP request on. Where HTTP/1.1 closes a
// connection to end one request, HTTP/2 resets only that request's stream.
//
// Thread safety: the loop's thread.
// Lifetime:      the service keeps the core alive. It refuses all requests once the HTTP server has stopped.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP2_CONNECTION_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP2_CONNECTION_H_

#include <memory>

#include "server/wire/http/http_core.h"
#include "server/wire/rpc/http_service.h"

namespace cairn::server {

std::shared_ptr<rpc::HttpService> MakeHttp2Service(std::shared_ptr<HttpCore> core);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP2_CONNECTION_H_
