// Writes the requests that cairn sends to other servers' APIs.
#ifndef CAIRN_COMMON_HTTP_REQUEST_TEXT_H_
#define CAIRN_COMMON_HTTP_REQUEST_TEXT_H_

#include <string>
#include <string_view>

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

// Returns a POST of `form`, or a GET without one. Each line of `headers` ends with CRLF.
inline std::string RequestText(const server::CheckUrl& url, std::string headers,
                               const std::string& form = "") {
  if (!form.empty())
    absl::StrAppend(
        &headers, "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: ", form.size(), "\r\n");
  return absl::StrCat(form.empty() ? "GET " : "POST ", url.path.empty() ? "/" : url.path,
                      " HTTP/1.1\r\nHost: ", url.HostHeader(),
                      "\r\nUser-Agent: cairn\r\nConnection: close\r\n", headers, "\r\n", form);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_REQUEST_TEXT_H_
