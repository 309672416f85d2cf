// One request on an HTTP/2 stream. Internal to server/wire/http.
//
// Thread safety: the loop's thread.
// Lifetime:      shared, and can outlive its stream. It uses `peer` until its one call of `on_end`.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP2_REQUEST_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP2_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "server/wire/http/http_exchange.h"
#include "server/wire/rpc/http_call.h"
#include "server/wire/rpc/http_service.h"

namespace cairn::server {

class Http2Request final : public HttpExchange, public rpc::HttpCallHandler {
 public:
  // With `is_excess`, the server has too many open requests and answers this one with 503.
  Http2Request(std::shared_ptr<HttpCore> shared, HttpPeer& peer, rpc::HttpCall& call, bool is_excess,
               absl::AnyInvocable<void()> on_end);

  void OnHead(rpc::HttpHead head) override;
  void OnBody(std::string_view chunk) override;
  void OnBodyEnd() override;
  void OnProgress() override;
  void OnAnsweredEarly() override;
  void OnClosed() override;

 private:
  HttpPeer& peer() override { return peer_; }
  void WriteAnswer(HttpResponse answer) override;
  void WriteStreamHead(const HttpResponse& head) override;
  void WritePart(std::string part) override;
  void WriteStreamEnd() override;
  size_t held_bytes() const override;
  void WatchClient() override;
  bool ClientHasLeft() override { return call_ == nullptr; }
  void CloseAfterAnswer() override {
    if (call_ != nullptr) call_->DrainConnection();
  }
  void OnAbort() override;

  // Returns false if it has refused the request.
  bool ReadLength();
  void RefuseWrongLength();
  void AbortSoon();

  HttpPeer& peer_;
  rpc::HttpCall* call_;  // null once the stream has closed
  const bool is_excess_;
  absl::AnyInvocable<void()> on_end_;
  std::optional<uint64_t> length_;  // as the request declares it
  bool draining_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP2_REQUEST_H_
