// How an XdsStream finds and sends what its client lacks. Each step returns false if the later steps must
// wait, because the slice is over, settings have not arrived, or the stream has ended.
#include <algorithm>
#include <utility>

#include "server/api/xds/xds_limits.h"
#include "server/api/xds/xds_server.h"
#include "server/api/xds/xds_stream.h"
#include "server/core/kernel/rights.h"

namespace cairn::server {

void XdsStream::Name::OnChanged() {
  stream.MarkDue(*this);
  stream.server_.Schedule(stream);
}

void XdsStream::Listing::OnChanged() { stream.server_.Schedule(stream); }

void XdsStream::MarkDue(Name& name) {
  if (!name.XdsHook<XdsDue>::is_linked()) topic(name.type).due.push_back(name);
}

// With `repeat`, the client gets the resource even if it has not changed.
void XdsStream::MarkDue(XdsType type, const std::string& text, bool repeat) {
  const auto found = topic(type).names.find(text);
  if (found == topic(type).names.end()) return;
  if (repeat) found->second.last.hash = 0;
  MarkDue(found->second);
}

void XdsStream::Review() {
  needs_review_ = true;
  server_.Schedule(*this);
}

// Envoy must know a cluster and its endpoints while any route uses the cluster, which gives the order.
void XdsStream::Serve(absl::Duration until) {
  if (!call_->writable()) return;
  if (std::exchange(needs_target_review_, false)) UpdatePortedTargets();
  if (std::exchange(needs_review_, false)) {
    has_forbidden_ = false;
    for (Topic& each : topics_) {
      for (auto& [text, name] : each.names) MarkDue(name);
    }
    if (listing_ != nullptr) {
      listing_->visible.reset();
      for (auto& [text, name] : listing_->clusters) MarkDue(name);
    }
  }
  const bool is_done = UpdateListing() && ServeWholeList(XdsType::kListener, until) &&
                       ServeWholeList(XdsType::kCluster, until) && ServeChanges(XdsType::kEndpoints, until) &&
                       ServeChanges(XdsType::kRoutes, until) && RemoveLeavingClusters();
  if (!is_done || !is_half_closed_) return;
  const auto is_answered = [](const Topic& each) {
    return std::ranges::all_of(each.names, [](const auto& entry) { return entry.second.last.hash != 0; });
  };
  if (std::ranges::all_of(topics_, is_answered)) End(absl::OkStatus());
}

bool XdsStream::UpdateListing() {
  if (name_space_.empty() ||
      (!topic(XdsType::kCluster).is_wildcard && !topic(XdsType::kRoutes).names.contains(name_space_))) {
    DropListing();
    return true;
  }
  if (listing_ == nullptr) {
    listing_ = std::make_unique<Listing>(*this);
    listing_->source = &server_.cache().Subscribe(name_space_, *listing_);
  }
  const std::shared_ptr<const std::vector<std::string>> services = listing_->source->ReadServices();
  std::optional<Visible>& rights = listing_->visible;
  if (!rights.has_value()) {
    rights = server_.kernel().VisibleTo(call_->caller(), internal::SERVICE_READ);
  } else if (services == listing_->services) {
    return true;
  }
  const Visible visible = *rights;
  listing_->services = services;
  Names& clusters = listing_->clusters;
  for (auto& [text, name] : clusters) name.is_leaving = true;
  for (const std::string& service : *services) {
    if (!visible.Service(name_space_, service)) continue;
    const std::string text = XdsServiceName{name_space_, service}.Cluster();
    const auto place = clusters.lower_bound(text);
    Name* name = place != clusters.end() && place->first == text
                     ? &place->second
                     : AddName(clusters, place, text, XdsType::kCluster);
    if (name == nullptr) return false;
    name->is_listed = true;
    name->is_leaving = false;
  }
  listing_->has_leaving =
      std::ranges::any_of(clusters, [](const auto& entry) { return entry.second.is_leaving; });
  MarkDue(XdsType::kRoutes, name_space_, /*repeat=*/false);
  return true;
}

// Makes the name's service follow its settings, if the client may read the service.
bool XdsStream::Resolve(Name& name) {
  if (name.service == nullptr && name.type != XdsType::kRoutes && !Subscribe(name)) return false;
  if (name.service == nullptr) return true;
  const absl::Status watching = name.service->WatchSettings();
  if (!watching.ok()) End(watching);
  return watching.ok();
}

bool XdsStream::IsReadableService(const XdsServiceName& name) const {
  bool exists = false;
  server_.registry().Visit({name.name_space, name.service}, [&exists](const v1::Instance& /*first*/) {
    exists = true;
    return false;
  });
  return exists &&
         server_.kernel().Allows(
             call_->caller(), storage::Need::Service(internal::SERVICE_READ, name.name_space, name.service));
}

void XdsStream::ReviewPortedTargets() {
  if (!has_ported_targets_) return;
  needs_target_review_ = true;
  server_.Schedule(*this);
}

void XdsStream::UpdatePortedTargets() {
  for (auto& [text, name] : topic(XdsType::kListener).names) {
    if (!name.ignores_port) continue;
    const std::optional<XdsServiceName> whole = XdsServiceName::Parse(text);
    if (!whole.has_value() || !IsReadableService(*whole)) continue;
    if (name.service != nullptr) server_.cache().Unsubscribe(*std::exchange(name.service, nullptr), name);
    MarkDue(name);
  }
}

bool XdsStream::Subscribe(Name& name) {
  std::optional<XdsServiceName> parsed = XdsServiceName::Parse(*name.text);
  if (!parsed.has_value()) return true;
  const std::optional<XdsServiceName> without_port = parsed->WithoutPort();
  name.ignores_port =
      name.type == XdsType::kListener && without_port.has_value() && !IsReadableService(*parsed);
  if (name.ignores_port) {
    parsed = without_port;
    has_ported_targets_ = true;
  }
  Kernel& kernel = server_.kernel();
  const Caller caller = call_->caller();
  const storage::Need need =
      storage::Need::Service(internal::SERVICE_READ, parsed->name_space, parsed->service);
  // Check() audits a refusal, and Allows() does not.
  const bool audits_refusal = !name.is_forbidden && refusals_ < xds_limits::kAuditedRefusals;
  const size_t kept_rights = caller.call_rights()->reads.size();
  name.is_forbidden = !((audits_refusal || kernel.Allows(caller, need)) && kernel.Check(caller, need).ok());
  if (name.is_forbidden) {
    has_forbidden_ = true;
    if (audits_refusal) ++refusals_;
    return true;
  }
  // The call keeps the right after the client has dropped the name.
  if (caller.call_rights()->reads.size() > kept_rights &&
      !Charge(xds_limits::KeptRightCost(name.text->size()))) {
    return false;
  }
  const absl::StatusOr<XdsService*> service = server_.cache().Subscribe(
      *parsed, name.type, name, xds_limits::ShareOf(xds_limits::kServices, caller_bytes_->second));
  if (!service.ok()) {
    End(service.status());
    return false;
  }
  name.service = *service;
  return true;
}

// Returns no bytes while settings are missing. The name becomes due again when they arrive.
XdsResource XdsStream::ResourceOf(const Name& name) {
  const std::string& text = *name.text;
  if (name.type == XdsType::kRoutes) return RoutesOf(name);
  if (name.service != nullptr)
    return name.service->has_settings() ? name.service->Get(name.type, text, kind_, zone_) : XdsResource();
  // A forbidden or impossible service looks like one without instances. A client would wait 15 seconds for a
  // missing resource, and an error would break its other channels.
  if (name.type == XdsType::kCluster) return XdsResource::Of(EncodeCluster(text, kind_, {}));
  if (name.type == XdsType::kEndpoints) return XdsResource::Of(EncodeEndpoints(text, kind_, "", {}, {}));
  std::optional<XdsServiceName> parsed = XdsServiceName::Parse(text);
  if (parsed.has_value() && name.ignores_port) parsed = parsed->WithoutPort();
  return XdsResource::Of(EncodeListener(text, parsed.has_value() ? parsed->Cluster() : text, {}));
}

// The client has only the clusters of its own namespace, so any other name has no routes.
XdsResource XdsStream::RoutesOf(const Name& name) {
  std::string hosts;
  if (*name.text == name_space_) {
    for (const auto& [text, cluster] : listing_->clusters) {
      if (cluster.is_leaving || cluster.service == nullptr) continue;
      if (!cluster.service->has_settings()) return {};
      hosts += cluster.service->virtual_host();
    }
  }
  return XdsResource::Of(EncodeRoutes(*name.text, hosts));
}

// A client deletes the listeners and clusters that a response omits.
bool XdsStream::ServeWholeList(XdsType type, absl::Duration until) {
  Topic& served = topic(type);
  while (!served.due.empty()) {
    Name& name = served.due.front();
    served.due.pop_front();
    if (!Resolve(name)) return false;
    if (name.is_listed) MarkDue(XdsType::kRoutes, name_space_, /*repeat=*/false);
    XdsResource resource = ResourceOf(name);
    if (resource.bytes != nullptr) {
      if (resource.hash != name.last.hash && (!name.is_listed || served.is_wildcard)) {
        served.has_changed = true;
        // Envoy does not use a changed cluster until its endpoints come again.
        if (type == XdsType::kCluster && kind_ == XdsClientKind::kEnvoy)
          MarkDue(XdsType::kEndpoints, *name.text, /*repeat=*/true);
      }
      name.last = std::move(resource);
    }
    if (!served.due.empty() && server_.Now() > until) {
      server_.Schedule(*this);
      return false;
    }
  }
  return !served.has_changed || SendWholeList(type);
}

bool XdsStream::SendWholeList(XdsType type) {
  Topic& served = topic(type);
  std::vector<rpc::SharedBytes> resources;
  resources.reserve(served.names.size());
  for (const auto& [text, name] : served.names) resources.push_back(name.last.bytes);
  if (type == XdsType::kCluster && served.is_wildcard && listing_ != nullptr) {
    for (const auto& [text, name] : listing_->clusters) {
      if (!served.names.contains(text)) resources.push_back(name.last.bytes);
    }
  }
  if (std::ranges::any_of(resources, [](const auto& bytes) { return bytes == nullptr; })) return false;
  served.has_changed = false;
  // The client has dropped all names before it got their response.
  if (resources.empty() && !served.is_wildcard) return true;
  return Send(type, resources);
}

// A client keeps the endpoints and routes that a response omits.
bool XdsStream::ServeChanges(XdsType type, absl::Duration until) {
  Topic& served = topic(type);
  std::vector<rpc::SharedBytes> resources;
  size_t bytes = 0;
  while (!served.due.empty()) {
    Name& name = served.due.front();
    served.due.pop_front();
    if (!Resolve(name)) return false;
    XdsResource resource = ResourceOf(name);
    if (resource.bytes != nullptr && std::exchange(name.last.hash, resource.hash) != resource.hash) {
      bytes += resource.bytes->size();
      resources.push_back(std::move(resource.bytes));
    }
    if (!served.due.empty() && (bytes > xds_limits::kResponseBytes || server_.Now() > until)) break;
  }
  if (!resources.empty() && !Send(type, resources)) return false;
  if (served.due.empty()) return true;
  server_.Schedule(*this);
  return false;
}

bool XdsStream::RemoveLeavingClusters() {
  if (listing_ == nullptr || !listing_->has_leaving) return true;
  Names& clusters = listing_->clusters;
  // The routes wait for the settings of a new service, and still use the leaving clusters.
  const auto is_awaited = [](const auto& entry) {
    return entry.second.service != nullptr && !entry.second.service->has_settings();
  };
  if (std::ranges::any_of(clusters, is_awaited)) return false;
  listing_->has_leaving = false;
  for (auto name = clusters.begin(); name != clusters.end();)
    name = name->second.is_leaving ? EraseName(clusters, name) : std::next(name);
  if (!topic(XdsType::kCluster).is_wildcard) return true;
  topic(XdsType::kCluster).has_changed = true;
  return SendWholeList(XdsType::kCluster);
}

bool XdsStream::Send(XdsType type, const std::vector<rpc::SharedBytes>& resources) {
  ++server_.stats().responses[static_cast<size_t>(type)];
  call_->Send(EncodeResponseHead(type, ++topic(type).nonce), resources);
  return !ended_;
}

}  // namespace cairn::server
