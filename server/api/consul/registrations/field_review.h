// Refuses the misspelt fields of a registration, and logs those that have no effect.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_FIELD_REVIEW_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_FIELD_REVIEW_H_

#include <utility>

#include "absl/status/statusor.h"
#include "server/api/consul/shared/door_options.h"
#include "server/api/consul/shared/known_fields.h"
#include "server/telemetry/log_limiter.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

class FieldReview {
 public:
  explicit FieldReview(ConsulOptionsPtr options) : options_(std::move(options)) {}

  absl::Status Check(const HttpRequest& request, const ConsulJson& body, ConsulBody kind);

 private:
  const ConsulOptionsPtr options_;
  LogLimiter ignored_fields_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_FIELD_REVIEW_H_
