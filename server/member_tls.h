// A member's TLS towards clients and towards other members, with its metrics.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_MEMBER_TLS_H_
#define CAIRN_SERVER_MEMBER_TLS_H_

#include <memory>

#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "server/settings/options.h"
#include "server/telemetry/families.h"
#include "server/wire/socket/tls_endpoint.h"

namespace cairn::server {

class MemberTls {
 public:
  // Reads the files. INVALID_ARGUMENT says what is wrong with one of them.
  absl::Status Open(boost::asio::io_context& io, const SecurityOptions& options, Logger& log);
  void Reload();

  // Null if that side has no TLS.
  wire::TlsEndpoint* clients() const { return clients_.get(); }
  wire::TlsEndpoint* peers() const { return peers_.get(); }

  // True if an authority that may sign for clients may also sign for members, whatever their names.
  bool clients_can_pose_as_members() const { return clients_can_pose_as_members_; }

  void AddMetrics(MetricFamilies* out) const;

 private:
  std::unique_ptr<wire::TlsEndpoint> clients_;
  std::unique_ptr<wire::TlsEndpoint> peers_;
  bool clients_can_pose_as_members_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_MEMBER_TLS_H_
