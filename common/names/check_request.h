// The requests of one run of an HTTP check: the first, and those that redirects lead to. Members and the
// agent share these rules. The class opens no connection.
//
// Thread safety: none; a value.
#ifndef CAIRN_COMMON_NAMES_CHECK_REQUEST_H_
#define CAIRN_COMMON_NAMES_CHECK_REQUEST_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/names/check_url.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// Returns INVALID_ARGUMENT if the method, headers or body of the check cannot be sent safely. The message
// never contains a header's value.
absl::Status CheckRequestParts(const cairn::v1::HttpCheck& http);

class HttpCheckRequest {
 public:
  // `http` must have passed CheckRequestParts. An empty `tls_server_name` means `http.host`, or else `host`.
  HttpCheckRequest(const std::string& host, uint16_t port, const cairn::v1::HttpCheck& http,
                   const std::string& tls_server_name = "");

  // The check's URL named `name`, and the request goes to another address in its place. The Host header then
  // has that name, unless the check sets one. A text that no URL could hold is ignored.
  void StandInFor(const std::string& name);

  // Where to connect to, and the name that the server's certificate must have.
  const CheckUrl& url() const { return url_; }
  const std::string& tls_server_name() const { return tls_server_name_; }
  const std::string& method() const { return http_.method(); }
  int redirects() const { return redirects_; }

  // The request as HTTP/1.1.
  std::string Serialize(std::string_view user_agent) const;

  // True if the answer is a redirect that the check follows.
  bool Follows(unsigned status, std::string_view location) const;

  // Turns this into the request that the redirect asks for. Headers and body go only to the same host, at the
  // same port or in a step up to TLS. Returns FAILED_PRECONDITION if the location is not an HTTP URL, or if
  // there were too many redirects.
  absl::Status Follow(unsigned status, std::string_view location);

 private:
  // The Host header that the check asks for; empty: none.
  std::string VirtualHost() const;

  CheckUrl url_;
  cairn::v1::HttpCheck http_;
  std::string tls_server_name_;
  std::string name_in_url_;
  int redirects_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_NAMES_CHECK_REQUEST_H_
