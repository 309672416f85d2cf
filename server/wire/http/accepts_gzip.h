// Reads a request's Accept-Encoding.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_WIRE_HTTP_ACCEPTS_GZIP_H_
#define CAIRN_SERVER_WIRE_HTTP_ACCEPTS_GZIP_H_

#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

inline bool AcceptsGzip(const HttpRequest& request) {
  const std::string* accepted = request.Header("accept-encoding");
  if (accepted == nullptr) return false;
  for (const auto& coding : absl::StrSplit(*accepted, ',')) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(coding, ';');
    if (!absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(parts.first), "gzip")) continue;
    // The weight "q=0" refuses the coding.
    return parts.second.empty() || parts.second.find_first_of("123456789") != std::string::npos;
  }
  return false;
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_ACCEPTS_GZIP_H_
