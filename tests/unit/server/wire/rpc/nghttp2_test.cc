#include "server/wire/rpc/nghttp2.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "server/wire/rpc/connection.h"
#include "server/wire/rpc/server_core.h"

namespace cairn::rpc {
namespace {

// Returns where the session has encoded a PING frame.
const void* EncodePing(nghttp2_session* session) {
  EXPECT_EQ(nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE, nullptr), 0);
  const uint8_t* frame = nullptr;
  EXPECT_GT(nghttp2_session_mem_send(session, &frame), 0);
  return frame;
}

// This test fails if the installed nghttp2 allocates its frame buffer in another way. The server still works
// then, but each connection needs 4 to 16 KiB more.
TEST(Http2SettingsTest, SessionsShareOneFrameBufferThatOutlivesThem) {
  boost::asio::io_context loop;
  const auto core = std::make_shared<ServerCore>(loop, ServerOptions());
  Connection connection(core, boost::asio::ip::tcp::socket(loop));
  SessionPtr first = core->http2.NewSession(&connection);
  const SessionPtr second = core->http2.NewSession(&connection);
  const void* buffer = EncodePing(first.get());
  EXPECT_EQ(EncodePing(second.get()), buffer);
  first.reset();
  EXPECT_EQ(EncodePing(second.get()), buffer);
}

}  // namespace
}  // namespace cairn::rpc
