// Writes the requests that cairn sends to other servers' APIs.
#ifndef CAIRN_COMMON_HTTP_REQUEST_TEXT_H_
#define CAIRN_COMMON_HTTP_REQUEST_TEXT_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/names/check_url.h"

namespace cairn {

// Percent-encodes a name or a value of a form.
inline std::string FormEncoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool is_plain = absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_' || c == '~';
    encoded += is_plain ? std::string(1, c) : absl::StrFormat("%%%02X", static_cast<unsigned char>(c));
  }
  return encoded;
}

// Each line of `headers` ends with CRLF. `type` is that of the body, and counts only if there is one.
inline std::string RequestText(const char* method, const server::CheckUrl& url, std::string headers,
                               const char* type, const std::string& body, bool keeps_open = false) {
  if (!body.empty())
    absl::StrAppend(&headers, "Content-Type: ", type, "\r\nContent-Length: ", body.size(), "\r\n");
  return absl::StrCat(method, " ", url.path.empty() ? "/" : url.path, " HTTP/1.1\r\nHost: ", url.HostHeader(),
                      "\r\nUser-Agent: cairn\r\n", keeps_open ? "" : "Connection: close\r\n", headers, "\r\n",
                      body);
}

// Returns a POST of `form`, or a GET without one.
inline std::string RequestText(const server::CheckUrl& url, std::string headers,
                               const std::string& form = "") {
  return RequestText(form.empty() ? "GET" : "POST", url, std::move(headers),
                     "application/x-www-form-urlencoded", form);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_REQUEST_TEXT_H_
