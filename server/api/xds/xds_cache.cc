#include "server/api/xds/xds_cache.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/balance/candidate.h"
#include "common/check.h"
#include "server/api/xds/xds_limits.h"
#include "server/services/config/config.h"
#include "server/services/config/names.h"

namespace cairn::server {

bool XdsFollower::Renew() {
  static constexpr absl::Duration kPollInterval = absl::Seconds(1);
  Registry& registry = context_.registry;
  if (is_current_ && rebuilds_ == registry.rebuilds()) return false;
  is_current_ = true;
  rebuilds_ = registry.rebuilds();
  poll_.reset();
  Loop& loop = context_.kernel.loop();
  wait_ = registry.WaitForChange(scope_, registry.ChangedAt(scope_), absl::InfiniteDuration(),
                                 [this, &loop, since = loop.Now()](bool changed) {
                                   // The registry may have refused the wait, and would then refuse the next
                                   // one too.
                                   const absl::Duration pause =
                                       since + (changed ? min_interval_ : kPollInterval) - loop.Now();
                                   if (pause <= absl::ZeroDuration()) return Expire();
                                   poll_ = loop.After(pause, [this] { Expire(); });
                                 });
  return true;
}

void XdsFollower::Expire() {
  is_current_ = false;
  for (XdsSubscriber& subscriber : subscribers_) subscriber.OnChanged();
}

XdsResource XdsResource::Of(rpc::SharedBytes bytes) {
  const uint64_t hash = balance::HashOf(*bytes) | 1;
  return {std::move(bytes), hash};
}

std::vector<const v1::Instance*> RegisteredInstances(const Registry& registry, const XdsServiceName& name) {
  std::vector<const v1::Instance*> registered;
  const RegistryScope scope{.name_space = name.name_space, .service = name.service, .as_shown = true};
  registry.Visit(scope, [&registered](const v1::Instance& instance) {
    registered.push_back(&instance);
    return true;
  });
  return registered;
}

// --- One service ---

XdsService::XdsService(XdsCache& cache, const XdsServiceName& name)
    : cache_(cache), name_(name), follower_(cache.context_, {name.name_space, name.service}) {}

// The watch has no client id, so a rollout takes effect on all members when it completes.
absl::Status XdsService::WatchSettings() {
  const uint64_t rebuilds = cache_.context_.registry.rebuilds();
  if (std::exchange(rebuilds_, rebuilds) != rebuilds) ForgetSettings();
  if (has_settings_ || watch_ != nullptr) return absl::OkStatus();
  v1::WatchConfigRequest request;
  request.set_namespace_(kXdsConfigPrefix + name_.Cluster());
  request.set_client_name("xds");
  request.set_withhold_secrets(true);  // xDS shows its settings to callers without a right on configurations.
  if (!CheckConfigNamespace(request.namespace_()).ok()) {
    has_settings_ = true;
    return absl::OkStatus();
  }
  absl::StatusOr<std::unique_ptr<TableWatch>> watch =
      cache_.context_.config.Watch(cache_.context_.member, std::move(request), "", this);
  if (!watch.ok()) return watch.status();
  watch_ = *std::move(watch);
  return absl::OkStatus();
}

bool XdsService::OnResponse(std::shared_ptr<const std::string> response) {
  v1::WatchConfigResponse change;
  CAIRN_CHECK(change.ParseFromString(*response));
  if (arriving_ == nullptr) {
    const bool is_progress = !change.full_state() && change.items().empty() && change.removed().empty();
    if (is_progress && has_settings_) return true;
    arriving_ = std::make_unique<XdsSettings>(change.full_state() ? XdsSettings() : settings_);
  }
  for (const std::string& key : change.removed()) arriving_->Remove(key);
  for (const v1::ConfigItem& item : change.items()) arriving_->Set(item.key(), item.value());
  if (!change.complete()) return true;

  settings_ = std::move(*arriving_);
  arriving_.reset();
  has_settings_ = true;
  by_settings_.clear();
  virtual_host_.clear();
  for (XdsSubscriber& subscriber : other_subscribers_) subscriber.OnChanged();
  follower_.Expire();
  return true;
}

void XdsService::ForgetSettings() {
  watch_.reset();
  arriving_.reset();
  has_settings_ = false;
}

void XdsService::OnEnd(absl::Status why) {
  ForgetSettings();
  cache_.on_end_(why);
}

const XdsInstances& XdsService::ReadInstances() {
  if (!follower_.Renew()) return instances_;
  const std::vector<const v1::Instance*> registered = RegisteredInstances(cache_.context_.registry, name_);
  instances_ = XdsInstances::Of(registered, settings_, /*for_grpc=*/true);
  proxied_instances_.reset();
  if (std::ranges::any_of(registered, [](const v1::Instance* one) { return HasOwnGrpcPort(*one); }))
    proxied_instances_ = XdsInstances::Of(registered, settings_, /*for_grpc=*/false);
  endpoints_.clear();
  return instances_;
}

XdsResource XdsService::Get(XdsType type, const std::string& resource, XdsClientKind kind,
                            const std::string& zone) {
  if (type == XdsType::kEndpoints) return GetEndpoints(resource, kind, zone);
  // Clients choose the ports in their targets, so these listeners are not kept.
  if (resource != name_.service && resource != name_.Cluster())
    return XdsResource::Of(EncodeListener(resource, name_.Cluster(), settings_));
  XdsResource& kept = by_settings_[{type, resource == name_.service, kind}];
  if (kept.bytes == nullptr) {
    ++cache_.encodings_;
    kept = XdsResource::Of(type == XdsType::kListener ? EncodeListener(resource, name_.Cluster(), settings_)
                                                      : EncodeCluster(resource, kind, settings_));
  }
  return kept;
}

XdsResource XdsService::GetEndpoints(const std::string& resource, XdsClientKind kind,
                                     const std::string& zone) {
  const XdsInstances* instances = &ReadInstances();
  if (kind == XdsClientKind::kEnvoy && proxied_instances_.has_value()) instances = &*proxied_instances_;
  // Clients choose their zones, so all zones without an endpoint share one entry.
  const bool has_endpoints = instances->zones.contains(zone);
  auto key = std::make_tuple(resource == name_.service, instances != &instances_,
                             PolicyFor(kind, settings_.policy), has_endpoints ? zone : std::string());
  if (const auto kept = endpoints_.find(key); kept != endpoints_.end()) return kept->second;
  ++cache_.encodings_;
  XdsResource encoded =
      XdsResource::Of(EncodeEndpoints(resource, kind, std::get<std::string>(key), *instances, settings_));
  if (!has_endpoints || endpoints_.size() < xds_limits::kKeptEncodings)
    endpoints_.emplace(std::move(key), encoded);
  return encoded;
}

const std::string& XdsService::virtual_host() {
  if (virtual_host_.empty()) virtual_host_ = EncodeVirtualHost(name_, settings_);
  return virtual_host_;
}

// --- One namespace ---

std::shared_ptr<const std::vector<std::string>> XdsNamespace::ReadServices() {
  if (!follower_.Renew()) return services_;
  std::vector<std::string> services;
  registry_.Visit(follower_.scope(), [&services](const v1::Instance& instance) {
    if (services.empty() || services.back() != instance.service()) services.push_back(instance.service());
    return true;
  });
  if (services_ == nullptr || *services_ != services)
    services_ = std::make_shared<const std::vector<std::string>>(std::move(services));
  return services_;
}

// --- Subscriptions ---

absl::StatusOr<XdsService*> XdsCache::Subscribe(const XdsServiceName& name, XdsType type,
                                                XdsSubscriber& subscriber, size_t max_services) {
  const std::string cluster = name.Cluster();
  if (services_.size() >= max_services && !services_.contains(cluster)) {
    if (!has_unused()) {
      return absl::ResourceExhaustedError(absl::StrCat("the xDS clients of this member use ", max_services,
                                                       " services already: use another member"));
    }
    DropUnused();
  }
  XdsService& service = services_.try_emplace(cluster, *this, name).first->second;

  service.unlink();
  (type == XdsType::kEndpoints ? service.follower_.subscribers() : service.other_subscribers_)
      .push_back(subscriber);
  return &service;
}

XdsNamespace& XdsCache::Subscribe(const std::string& name_space, XdsSubscriber& subscriber) {
  XdsNamespace& found = namespaces_.try_emplace(name_space, context_, name_space).first->second;
  found.follower_.subscribers().push_back(subscriber);
  return found;
}

void XdsCache::Unsubscribe(XdsService& service, XdsSubscriber& subscriber) {
  subscriber.unlink();
  if (service.follower_.subscribers().empty() && service.other_subscribers_.empty())
    unused_.push_back(service);
}

void XdsCache::Unsubscribe(XdsNamespace& name_space, XdsSubscriber& subscriber) {
  subscriber.unlink();
  if (name_space.follower_.subscribers().empty())
    namespaces_.erase(namespaces_.find(name_space.follower_.scope().name_space));
}

}  // namespace cairn::server
