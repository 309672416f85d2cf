#include "server/api/xds/xds_server.h"

#include <string>
#include <utility>

#include "server/api/shared/service_door.h"
#include "server/api/xds/xds_limits.h"
#include "server/core/kernel/table_feed.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kServingSlice = absl::Milliseconds(2);
constexpr absl::Duration kMemberPollInterval = absl::Milliseconds(100);

}  // namespace

XdsServer::XdsServer(const ApiContext& context)
    : context_(context),
      loop_(context.kernel.loop()),
      cache_(context, [this](const absl::Status& why) { EndAll(why); }) {}

std::unique_ptr<rpc::StreamHandler> XdsServer::Open(rpc::CallPtr call) {
  if (const absl::Status serving = CheckServing(); !serving.ok()) {
    Fail(*call, serving);
    return nullptr;
  }
  WatchPlace place = call->caller().TakeWatch();
  if (place.refusal != ClientError::kOk) {
    Fail(*call, WatchLimitOfStream());
    return nullptr;
  }
  if (poll_timer_ == nullptr) Poll();
  auto stream = std::make_unique<XdsStream>(*this, std::move(call), std::move(place.holding));
  streams_.push_back(*stream);
  ++stats_.streams;
  if (!stream->Charge(xds_limits::kStreamCost)) return nullptr;
  return stream;
}

void XdsServer::Remove(XdsStream& stream) {
  stream.XdsHook<XdsOpen>::unlink();
  stream.XdsHook<XdsDue>::unlink();
  if (--stats_.streams == 0) poll_timer_.reset();
  if (cache_.has_unused()) PostWork();
}

void XdsServer::Stop() {
  stopped_ = true;
  EndAll(TableFeed::Stopping());
}

void XdsServer::EndAll(const absl::Status& why) {
  while (!streams_.empty()) streams_.front().End(why);
}

absl::Status XdsServer::CheckServing() const {
  if (stopped_) return TableFeed::Stopping();
  const std::string quarantine = context_.kernel.GetIntegrity().quarantine;
  if (quarantine.empty()) return absl::OkStatus();
  return absl::UnavailableError("this member is out of service (" + quarantine + "): use another");
}

bool XdsServer::IsReady() const { return context_.registry.ready() && !context_.kernel.IsCatchingUp(); }

void XdsServer::Schedule(XdsStream& stream) {
  if (!stream.XdsHook<XdsDue>::is_linked()) due_.push_back(stream);
  PostWork();
}

void XdsServer::PostWork() {
  if (!std::exchange(is_posted_, true)) loop_.Post(lifetime_.Guard([this] { Work(); }));
}

// Poll() resumes the work when the member has become ready.
void XdsServer::Work() {
  is_posted_ = false;
  const absl::Duration until = Now() + kServingSlice;
  const bool is_ready = IsReady();
  while (cache_.has_unused() || (is_ready && !due_.empty())) {
    if (cache_.has_unused()) cache_.DropUnused();
    if (is_ready && !due_.empty()) {
      XdsStream& stream = due_.front();
      due_.pop_front();
      stream.Serve(until);
    }
    if (Now() > until) return PostWork();
  }
}

// The kernel announces neither new rights nor the end of catching up, and a rebuilt registry may differ at
// the same revision.
void XdsServer::Poll() {
  poll_timer_ = loop_.After(kMemberPollInterval, [this] { Poll(); });
  if (const absl::Status serving = CheckServing(); !serving.ok()) return EndAll(serving);
  if (!IsReady()) return;
  const uint64_t rebuilds = context_.registry.rebuilds();
  const uint64_t rights_revision = context_.users().revision();
  const bool is_rebuilt = std::exchange(rebuilds_, rebuilds) != rebuilds;
  const bool has_new_rights = std::exchange(rights_revision_, rights_revision) != rights_revision;
  const storage::Revision changed_at = context_.registry.ChangedAt({});
  if (std::exchange(changed_at_, changed_at) != changed_at || has_new_rights || is_rebuilt) {
    for (XdsStream& stream : streams_) {
      stream.ReviewPortedTargets();
      if (is_rebuilt || (has_new_rights && stream.depends_on_new_rights())) stream.Review();
    }
  }
  if (!due_.empty()) PostWork();
}

void XdsServer::Warn(std::string_view message, std::string_view id, std::string_view address,
                     std::string_view type, std::string_view reason) {
  if (!log_limiter_.Allow(Now())) return;
  context_.log.Warn(message, {{"client", id},
                              {"address", address},
                              {"type", type},
                              {"reason", reason},
                              {"suppressed", log_limiter_.TakeSuppressed()}});
}

void XdsServer::AddMetrics(MetricFamilies* out) const {
  out->Gauge("cairn_xds_streams", "Open ADS streams.", stats_.streams);
  out->Gauge("cairn_xds_services", "Services that xDS clients subscribe to.", cache_.services().size());
  out->Gauge("cairn_xds_held_bytes", "Memory of the ADS streams and their names, estimated.",
             stats_.held_bytes);
  size_t invalid = 0;
  for (const auto& [cluster, service] : cache_.services()) invalid += service.settings().invalid.size();
  out->Gauge("cairn_xds_invalid_settings", "Ignored items in the xDS settings of subscribed services.",
             invalid);
  for (const XdsType type : kXdsTypes) {
    out->Counter("cairn_xds_responses_total", "xDS responses sent, by type.",
                 stats_.responses[static_cast<size_t>(type)], {{"type", NameOf(type)}});
  }
  out->Counter("cairn_xds_encodings_total", "Listeners, clusters and endpoints encoded for services.",
               cache_.encodings());
  out->Counter("cairn_xds_nacks_total", "xDS responses that clients have rejected.", stats_.nacks);
}

}  // namespace cairn::server
