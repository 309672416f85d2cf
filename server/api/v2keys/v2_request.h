// Requests at /v2/keys, parsed as etcd parses them: fields stand in the query or in a form in the body, which
// counts where both say something.
//
// Thread safety: value types, free functions.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_REQUEST_H_
#define CAIRN_SERVER_API_V2KEYS_V2_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/internal/v2keys.pb.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

struct V2Error {
  int code = 0;  // v2's number
  std::string cause;
};

struct V2Request {
  std::string path;  // clean, absolute
  bool recursive = false;
  bool quorum = false;
  bool wait = false;
  bool stream = false;
  uint64_t wait_index = 0;     // 0 = from now on
  bool without_nodes = false;  // noValueOnSuccess
  // Of PUT, POST and DELETE.
  internal::V2Command command;
};

// `now_ms` is the time of day, from which what a TTL ends at is counted for display.
std::optional<V2Error> ParseV2Request(const HttpRequest& request, int64_t now_ms, V2Request* out);

// Absolute, without empty parts, "." and "..": "/a/b" of "a//b/" and of "/a/./b".
std::string CleanV2Path(std::string_view path);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_REQUEST_H_
