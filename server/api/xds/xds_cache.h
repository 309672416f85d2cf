// Follows the services that xDS streams subscribe to, and keeps their encoded resources. A change only tells
// the subscribers. The first subscriber that asks afterwards reads the registry and encodes for all.
//
// Thread safety: the core loop's thread. The cache checks no rights.
#ifndef CAIRN_SERVER_API_XDS_XDS_CACHE_H_
#define CAIRN_SERVER_API_XDS_XDS_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "boost/intrusive/list.hpp"
#include "server/api/shared/protocol.h"
#include "server/api/xds/xds_resources.h"
#include "server/core/kernel/table_watch.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

// An element leaves its list when it is destroyed. `Tag` tells the lists of one element apart.
template <typename Tag>
using XdsHook = boost::intrusive::list_base_hook<boost::intrusive::tag<Tag>,
                                                 boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
template <typename Element, typename Tag = Element>
using XdsList = boost::intrusive::list<Element, boost::intrusive::base_hook<XdsHook<Tag>>,
                                       boost::intrusive::constant_time_size<false>>;

class XdsSubscriber : public XdsHook<XdsSubscriber> {
 public:
  // Must not subscribe or unsubscribe.
  virtual void OnChanged() = 0;

 protected:
  ~XdsSubscriber() = default;
};

// Tells subscribers once that what was read from a part of the registry is outdated.
class XdsFollower {
 public:
  // A change is told `min_interval` after the last read at the earliest.
  XdsFollower(const ApiContext& context, RegistryScope scope,
              absl::Duration min_interval = absl::ZeroDuration())
      : context_(context), scope_(std::move(scope)), min_interval_(min_interval) {}

  // Returns true if the caller must read the scope again, in this turn. The registry must be ready.
  bool Renew();
  void Expire();

  const RegistryScope& scope() const { return scope_; }
  XdsList<XdsSubscriber>& subscribers() { return subscribers_; }

 private:
  const ApiContext& context_;
  const RegistryScope scope_;
  const absl::Duration min_interval_;
  XdsList<XdsSubscriber> subscribers_;
  bool is_current_ = false;
  uint64_t rebuilds_ = 0;
  std::unique_ptr<Registry::Wait> wait_;
  std::unique_ptr<Timer> poll_;
};

struct XdsResource {
  static XdsResource Of(rpc::SharedBytes bytes);

  rpc::SharedBytes bytes;
  uint64_t hash = 0;  // 0 only without bytes
};

// Sorted by id. The pointers are valid in this turn of the loop.
std::vector<const v1::Instance*> RegisteredInstances(const Registry& registry, const XdsServiceName& name);

class XdsCache;

class XdsService final : public XdsHook<XdsService>, private TableWatchSink {
 public:
  XdsService(XdsCache& cache, const XdsServiceName& name);

  const XdsServiceName& name() const { return name_; }
  // Call it before Get. After a snapshot it waits for the settings again, because the member may have read
  // the new instances but not yet the new configurations.
  absl::Status WatchSettings();
  // The calls below need this. Subscribers are told when it becomes true.
  bool has_settings() const { return has_settings_; }
  const XdsSettings& settings() const { return settings_; }

  // `resource` is the service's name, with or without the default namespace. A listener's may end with a
  // port.
  XdsResource Get(XdsType type, const std::string& resource, XdsClientKind kind, const std::string& zone);
  const std::string& virtual_host();
  const XdsInstances& ReadInstances();
  const XdsInstances& last_instances() const { return instances_; }

 private:
  friend class XdsCache;

  void ForgetSettings();
  bool OnResponse(std::shared_ptr<const std::string> response) override;
  void OnEnd(absl::Status why) override;
  XdsResource GetEndpoints(const std::string& resource, XdsClientKind kind, const std::string& zone);

  XdsCache& cache_;
  const XdsServiceName name_;
  XdsFollower follower_;                      // has the subscribers of endpoints
  XdsList<XdsSubscriber> other_subscribers_;  // Only settings change their resources.
  std::unique_ptr<TableWatch> watch_;
  std::unique_ptr<XdsSettings> arriving_;  // while a change has further parts
  bool has_settings_ = false;
  uint64_t rebuilds_ = 0;  // of the registry, when the watch began
  XdsSettings settings_;
  XdsInstances instances_;                         // for gRPC
  std::optional<XdsInstances> proxied_instances_;  // for Envoy, if they differ
  // The first flag in each key is true for a name without a namespace, and the second for proxied_instances_.
  std::map<std::tuple<XdsType, bool, XdsClientKind>, XdsResource> by_settings_;
  std::map<std::tuple<bool, bool, XdsPolicy, std::string>, XdsResource> endpoints_;  // by zone
  std::string virtual_host_;
};

// The services of a namespace that have instances.
class XdsNamespace {
 public:
  XdsNamespace(const ApiContext& context, const std::string& name)
      : registry_(context.registry), follower_(context, {name, ""}, kMinInterval) {}

  // Sorted. The pointer changes only with the list.
  std::shared_ptr<const std::vector<std::string>> ReadServices();

 private:
  friend class XdsCache;

  // A read visits every instance, and any change of one outdates it.
  static constexpr absl::Duration kMinInterval = absl::Milliseconds(100);

  const Registry& registry_;
  XdsFollower follower_;
  std::shared_ptr<const std::vector<std::string>> services_;
};

class XdsCache {
 public:
  // `on_end` is called when the member can no longer follow settings, and must end all subscriptions.
  XdsCache(const ApiContext& context, std::function<void(const absl::Status&)> on_end)
      : context_(context), on_end_(std::move(on_end)) {}

  // The results are valid until Unsubscribe.
  absl::StatusOr<XdsService*> Subscribe(const XdsServiceName& name, XdsType type, XdsSubscriber& subscriber,
                                        size_t max_services);
  XdsNamespace& Subscribe(const std::string& name_space, XdsSubscriber& subscriber);
  void Unsubscribe(XdsService& service, XdsSubscriber& subscriber);
  void Unsubscribe(XdsNamespace& name_space, XdsSubscriber& subscriber);

  // A service without subscribers stays until DropUnused, because one stream can leave thousands at once.
  bool has_unused() const { return !unused_.empty(); }
  void DropUnused() { services_.erase(unused_.front().name().Cluster()); }

  std::map<std::string, XdsService>& services() { return services_; }  // by cluster
  const std::map<std::string, XdsService>& services() const { return services_; }
  uint64_t encodings() const { return encodings_; }

 private:
  friend class XdsService;

  const ApiContext& context_;
  const std::function<void(const absl::Status&)> on_end_;
  XdsList<XdsService> unused_;
  std::map<std::string, XdsService> services_;
  std::map<std::string, XdsNamespace> namespaces_;
  uint64_t encodings_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_CACHE_H_
