// Holds the ADS streams of a member, and serves those that have work in time slices. Without a stream it has
// no timer, no watch and no wait.
//
// Thread safety: the core loop's thread.
// Ownership:     it outlives the streams that have not ended.
#ifndef CAIRN_SERVER_API_XDS_XDS_SERVER_H_
#define CAIRN_SERVER_API_XDS_XDS_SERVER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/lifetime.h"
#include "server/api/shared/protocol.h"
#include "server/api/xds/xds_cache.h"
#include "server/api/xds/xds_stream.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

struct XdsStats {
  size_t streams = 0;
  size_t held_bytes = 0;  // counts against xds_limits::kHeldBytes
  uint64_t nacks = 0;
  std::array<uint64_t, kXdsTypeCount> responses = {};
};

class XdsServer {
 public:
  explicit XdsServer(const ApiContext& context);

  // Returns null if it has refused the call.
  std::unique_ptr<rpc::StreamHandler> Open(rpc::CallPtr call);
  void Stop();
  void AddMetrics(MetricFamilies* out) const;

  // False while the member has only a part of its data. A client would take that part for the whole.
  bool IsReady() const;
  const XdsList<XdsStream, XdsOpen>& streams() const { return streams_; }  // the oldest first

  // --- For the streams ---
  void Schedule(XdsStream& stream);
  void Remove(XdsStream& stream);
  // A stream must erase its caller's entry when that falls to 0.
  XdsCallerBytes& caller_bytes() { return caller_bytes_; }
  // Writes a log line about a client, unless there were too many.
  void Warn(std::string_view message, std::string_view id, std::string_view address, std::string_view type,
            std::string_view reason);
  absl::Duration Now() const { return loop_.Now(); }
  Kernel& kernel() { return context_.kernel; }
  const Registry& registry() const { return context_.registry; }
  XdsCache& cache() { return cache_; }
  XdsStats& stats() { return stats_; }

 private:
  absl::Status CheckServing() const;
  void EndAll(const absl::Status& why);
  void PostWork();
  void Work();
  void Poll();

  const ApiContext& context_;
  Loop& loop_;
  XdsCache cache_;
  XdsList<XdsStream, XdsOpen> streams_;
  XdsList<XdsStream, XdsDue> due_;
  XdsStats stats_;
  XdsCallerBytes caller_bytes_;
  LogLimiter log_limiter_;
  std::unique_ptr<Timer> poll_timer_;
  uint64_t rebuilds_ = 0;         // of the registry, at the last poll
  uint64_t rights_revision_ = 0;  // at the last poll
  storage::Revision changed_at_;  // of the registry, at the last poll
  bool is_posted_ = false;
  bool stopped_ = false;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_SERVER_H_
