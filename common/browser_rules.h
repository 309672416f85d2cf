// Recognises the requests that a web page makes its visitor's browser send. Members and agents refuse them.
//
// Thread safety: pure functions.

#ifndef CAIRN_COMMON_BROWSER_RULES_H_
#define CAIRN_COMMON_BROWSER_RULES_H_

#include <optional>
#include <string>
#include <string_view>

namespace cairn {

// It borrows the values from the request.
struct BrowserHeaders {
  std::string_view host;
  std::string_view user_agent;
  std::optional<std::string_view> origin;
  std::optional<std::string_view> sec_fetch_site;

  // False for the requests of other programs, which need no check.
  bool IsFromBrowser() const;
  bool IsCrossSite() const;
  // "[::1]:2379" gives "::1".
  std::string HostName() const;
  // False for a foreign name, which a page can make resolve to 127.0.0.1.
  bool HasLoopbackHost() const;
};

}  // namespace cairn

#endif  // CAIRN_COMMON_BROWSER_RULES_H_
