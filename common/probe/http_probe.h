// One request of an HTTP check, on a connection that is open. Members and the agent share it. Each opens its
// own connections, because only members have TLS and rules for targets.
#ifndef CAIRN_COMMON_PROBE_HTTP_PROBE_H_
#define CAIRN_COMMON_PROBE_HTTP_PROBE_H_

#include <cstdint>
#include <string>
#include <utility>

#include "boost/asio/redirect_error.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/http/empty_body.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"

namespace cairn {

struct HttpProbeAnswer {
  bool passes() const { return status / 100 == 2; }
  bool warns() const { return status == 429; }

  boost::system::error_code error;
  bool request_sent = false;
  unsigned status = 0;  // 0 after an error
  std::string reason;
  std::string location;
};

// Never reads the body. An answer that announces more than `body_limit` bytes is an error.
template <typename Stream>
boost::asio::awaitable<HttpProbeAnswer> ProbeHttp(Stream& stream, std::string request,
                                                  boost::optional<uint64_t> body_limit) {
  namespace http = boost::beast::http;
  constexpr uint32_t kMaxHeadBytes = 16 << 10;
  HttpProbeAnswer answer;
  auto token = boost::asio::redirect_error(boost::asio::use_awaitable, answer.error);
  co_await boost::asio::async_write(stream, boost::asio::buffer(request), token);
  if (answer.error) co_return answer;
  answer.request_sent = true;
  boost::beast::flat_buffer buffer(kMaxHeadBytes);
  http::response_parser<http::empty_body> parser;
  parser.header_limit(kMaxHeadBytes);
  parser.body_limit(body_limit);
  co_await http::async_read_header(stream, buffer, parser, token);
  if (answer.error) co_return answer;
  answer.status = parser.get().result_int();
  answer.reason = std::string(parser.get().reason());
  answer.location = std::string(parser.get()[http::field::location]);
  co_return answer;
}

}  // namespace cairn

#endif  // CAIRN_COMMON_PROBE_HTTP_PROBE_H_
