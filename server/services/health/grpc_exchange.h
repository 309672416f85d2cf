// One call of grpc.health.v1.Health/Check as a client: bytes in, bytes out, no socket.
//
// Thread safety: none.
// Invariants:    keeps a few hundred bytes of what the server sends, whatever it sends.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_GRPC_EXCHANGE_H_
#define CAIRN_SERVER_SERVICES_HEALTH_GRPC_EXCHANGE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/services/health/prober.h"

namespace cairn::server {

class GrpcExchange {
 public:
  // `authority`: host and port, as HTTP/2 calls it.
  GrpcExchange(const std::string& service, const std::string& authority, bool tls);
  ~GrpcExchange();
  GrpcExchange(const GrpcExchange&) = delete;
  GrpcExchange& operator=(const GrpcExchange&) = delete;

  // What is to be sent now; empty: nothing.
  std::string TakeOutput();
  // What has come. False: it is no HTTP/2, or more than such an answer takes.
  bool Feed(std::string_view bytes);
  // Set once the call has ended; state and note.
  const std::optional<ProbeResult>& result() const { return result_; }

 private:
  struct Session;  // nghttp2's callbacks

  void End();
  void Drain();

  std::unique_ptr<Session> session_;
  std::string request_;
  size_t request_sent_ = 0;
  std::string output_;
  size_t fed_ = 0;
  std::string http_status_;
  std::string grpc_status_;
  std::string grpc_message_;
  std::string body_;
  std::optional<ProbeResult> result_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_GRPC_EXCHANGE_H_
