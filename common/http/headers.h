// The headers of an HTTP answer. Names keep their spelling, and lookups ignore case.
#ifndef CAIRN_COMMON_HTTP_HEADERS_H_
#define CAIRN_COMMON_HTTP_HEADERS_H_

#include <strings.h>

#include <map>
#include <string>

namespace cairn {

struct HeaderNameOrder {
  bool operator()(const std::string& a, const std::string& b) const {
    return strcasecmp(a.c_str(), b.c_str()) < 0;
  }
};

using AnswerHeaders = std::map<std::string, std::string, HeaderNameOrder>;

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_HEADERS_H_
