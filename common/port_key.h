// Tells whether two peer URLs need the same port of one machine.
#ifndef CAIRN_COMMON_PORT_KEY_H_
#define CAIRN_COMMON_PORT_KEY_H_

#include <string>
#include <string_view>

namespace cairn {

// Equal keys mean the same port. Different names for one host are not recognised, except for localhost.
inline std::string PortKey(std::string_view url) {
  constexpr std::string_view kLocalhost = "localhost:";
  if (const size_t scheme = url.find("://"); scheme != std::string_view::npos) url.remove_prefix(scheme + 3);
  if (url.ends_with('/')) url.remove_suffix(1);
  return url.starts_with(kLocalhost) ? std::string("127.0.0.1:").append(url.substr(kLocalhost.size()))
                                     : std::string(url);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_PORT_KEY_H_
