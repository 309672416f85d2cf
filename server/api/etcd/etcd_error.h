// Errors as etcd's JSON gateway shows them: {"code":5,"message":"what happened"}. Each error also has the
// fields of etcd 3.4.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_ETCD_ETCD_ERROR_H_
#define CAIRN_SERVER_API_ETCD_ETCD_ERROR_H_

#include <string_view>

#include "proto/errors.h"
#include "server/access/route.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

extern const Dialect kEtcdDialect;

// If the route answers with a stream, the body is a line of that stream: {"error":{…}}.
HttpResponse EtcdError(const Route& route, GrpcCode code, std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_ETCD_ERROR_H_
