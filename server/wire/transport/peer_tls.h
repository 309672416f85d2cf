// Adds TLS to a new connection to a member if its URL asks for it.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_WIRE_TRANSPORT_PEER_TLS_H_
#define CAIRN_SERVER_WIRE_TRANSPORT_PEER_TLS_H_

#include <utility>

#include "common/url.h"
#include "server/wire/socket/tls_endpoint.h"
#include "server/wire/transport/transport_options.h"

namespace cairn::server {

// Calls `done` at once for an http URL.
inline void SecureForUrl(const TransportOptions& options, const Url& url, wire::Socket::Tcp::socket socket,
                         wire::TlsEndpoint::Done done) {
  if (!url.tls) return done(wire::Socket(std::move(socket)));
  if (options.tls != nullptr) return options.tls->Connect(std::move(socket), url.host, std::move(done));
  done(absl::FailedPreconditionError(
      "this member needs --peer-cert-file and --peer-key-file to call an https address"));
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_TRANSPORT_PEER_TLS_H_
