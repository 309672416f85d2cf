// Parses the header blocks of one HTTP/2 request, and finds out whether it is a gRPC call or ordinary HTTP.
// Internal to server/wire/rpc.
//
// Thread safety: none; the loop's thread.
// Lifetime:      a field of a pooled Stream. Only the accessors may be used after the connection has gone.

#ifndef CAIRN_SERVER_WIRE_RPC_REQUEST_HEADERS_H_
#define CAIRN_SERVER_WIRE_RPC_REQUEST_HEADERS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "server/wire/rpc/http_call.h"
#include "server/wire/rpc/metadata.h"
#include "server/wire/rpc/request_rules.h"
#include "server/wire/rpc/router.h"

namespace cairn::rpc {

class Connection;

class RequestHeaders {
 public:
  // Why the call is not served.
  struct Refusal {
    std::string_view http_status;
    GrpcCode code;
    std::string message;
  };
  enum class Field : uint8_t {
    kTaken,
    kMalformed,  // Reported once. The stream must be reset.
    kFlood,      // No client has reason to send so many bytes. The connection must end.
  };
  enum class Block : uint8_t {
    kGrpc,  // It may have a refusal.
    kHttp,
    kTrailers,
    kMalformed,
    kIgnored,  // The request was reported as malformed before.
  };

  void Begin(Connection& connection, int32_t stream_id) {
    connection_ = &connection;
    stream_id_ = stream_id;
  }
  // Prepares for the next request. The token keeps its capacity.
  void Reset();

  Field OnField(std::string_view name, std::string_view value);
  Block OnBlockEnd(bool end_stream);
  // Only the first refusal counts.
  void Refuse(std::string_view http_status, GrpcCode code, std::string message);

  const Refusal* refusal() const { return refusal_.get(); }
  Method* method() const { return method_; }
  const Metadata& metadata() const { return metadata_; }
  const std::string& token() const { return token_; }
  absl::Duration timeout() const { return timeout_; }
  bool sends_gzip() const { return encoding_ == Encoding::kGzip; }
  bool has_unknown_encoding() const { return encoding_ == Encoding::kUnknown; }
  bool uses_gzip() const { return sends_gzip() && accepts_gzip_; }
  bool is_from_cairn() const { return is_from_cairn_; }  // by its user agent
  // Null unless the request is, or may still be, ordinary HTTP.
  HttpCall* http() const { return http_.get(); }
  std::unique_ptr<HttpCall> TakeHttp() { return std::move(http_); }

  // The memory that counts against the connection's limit.
  size_t metadata_bytes() const { return metadata_bytes_; }
  void StopCountingMetadata() { metadata_bytes_ = 0; }
  void DropMetadata() {
    metadata_ = Metadata();
    metadata_bytes_ = 0;
  }

 private:
  enum class Part : uint8_t { kHeaders, kTrailers, kMalformed };
  enum class Encoding : uint8_t { kIdentity, kGzip, kUnknown };

  void OnGrpcField(std::string_view name, std::string_view value);
  void RefuseUnknownPath(std::string_view path);
  // Collects the headers in `http_`. Returns false if the request cannot be for the HTTP service.
  bool ExpectHttp();

  Connection* connection_ = nullptr;
  int32_t stream_id_ = 0;
  Part part_ = Part::kHeaders;
  RequestRules rules_;
  uint32_t header_bytes_ = 0;
  bool has_content_type_ = false;

  Method* method_ = nullptr;
  Metadata metadata_;
  size_t metadata_bytes_ = 0;
  std::string token_;
  absl::Duration timeout_ = absl::InfiniteDuration();
  Encoding encoding_ = Encoding::kIdentity;
  std::string encoding_name_;  // set if it is unknown
  bool accepts_gzip_ = false;
  bool is_from_cairn_ = false;
  std::unique_ptr<HttpCall> http_;
  std::unique_ptr<Refusal> refusal_;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_REQUEST_HEADERS_H_
