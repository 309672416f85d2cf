// One HTTP/2 stream that carries an ordinary HTTP request. This class only moves headers and bytes. The
// HttpService applies all rules and limits.
//
// Thread safety: the loop's thread.
// Lifetime:      the Stream owns it until the HTTP/2 stream closes.
#ifndef CAIRN_SERVER_WIRE_RPC_HTTP_CALL_H_
#define CAIRN_SERVER_WIRE_RPC_HTTP_CALL_H_

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/timer_queue.h"
#include "server/wire/rpc/http_service.h"

namespace cairn::rpc {

class Connection;

class HttpCall final : private TimerEntry {
 public:
  using Fields = std::vector<std::pair<std::string_view, std::string_view>>;

  HttpCall(Connection& connection, int32_t id);

  // --- The handler answers. ---
  void SendContinue();
  // Copies the fields, with their names in lower case. With `has_body`, Send() and End() follow.
  void SendHead(int status, const Fields& fields, bool has_body);
  void Send(std::string bytes);
  void End();
  // Drops the unsent bytes and the handler. The client learns whether the answer was complete.
  void Reset();
  // Ends the connection after its last stream.
  void DrainConnection();
  // The memory that the unsent parts of the body occupy.
  size_t held_bytes() const { return sending_.size() + waiting_.size(); }

  // --- The Stream reports events. ---
  // `list_bytes` is the size of all fields so far. Returns false for a flood that must end the connection.
  bool OnHeader(std::string_view name, std::string_view value, size_t list_bytes);
  bool has_grpc_content_type() const;
  const std::string& target() const { return head_.target; }
  // Hands the request to the service.
  void Begin(bool has_body);
  void OnData(std::string_view chunk);
  void OnEndStream();
  void OnAnsweredEarly();
  void OnClosed();

  // nghttp2's data provider.
  ssize_t ReadBody(uint8_t* out, size_t length, uint32_t* flags);

 private:
  void OnTimer() override;
  void Resume();
  void SubmitReset(uint32_t code);

  Connection& connection_;
  const int32_t id_;
  HttpHead head_;
  std::shared_ptr<HttpCallHandler> handler_;
  std::string sending_;
  size_t sent_ = 0;      // of sending_
  std::string waiting_;  // follows sending_
  bool begun_ = false;
  bool ended_ = false;
  bool deferred_ = false;  // The session waits for Resume().
  bool answered_early_ = false;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_HTTP_CALL_H_
