// Keeps a web page from using its visitor's client certificate, or the visitor's access to loopback.
//
// Thread safety: a value type.
#ifndef CAIRN_SERVER_WIRE_HTTP_BROWSER_GUARD_H_
#define CAIRN_SERVER_WIRE_HTTP_BROWSER_GUARD_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/wire/http/http_message.h"

namespace cairn::server {

struct BrowserGuard {
  // The entry "*" allows everything.
  std::vector<std::string> allowed_origins;  // --cors
  std::vector<std::string> allowed_hosts;    // --host-whitelist
  std::vector<uint16_t> plain_loopback_ports;

  // False for the requests of other programs, which need no check.
  static bool IsFromBrowser(const HttpRequest& request);

  // Returns an empty string if the request may go on. `port` is the one that received the request.
  std::string WhyRefused(const HttpRequest& request, bool changes, uint16_t port) const;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_BROWSER_GUARD_H_
