// Starts the mirror of ZooKeeper's services. The mirror is a protocol of its own, because a leader without
// ZooKeeper's port must run it too.
#include <memory>
#include <string>

#include "server/api/shared/protocol.h"
#include "server/api/zookeeper/service_mirror.h"
#include "server/api/zookeeper/services_path.h"

namespace cairn::server {
namespace {

class MirrorApi final : public Api {
 public:
  MirrorApi(const std::string& path, const ApiContext& context)
      : mirror_(path, {context.kernel, context.registry, context.member, context.log}) {}

  void AddMetrics(MetricFamilies* out) const override { mirror_.AddMetrics(out); }

 private:
  zookeeper::ServiceMirror mirror_;
};

std::unique_ptr<Api> StartMirror(const ApiContext& context, Listeners& /*listeners*/) {
  const std::string& path = context.options.of_protocols.Text(zookeeper::kServicesPath);
  // With only the port, the mirror removes the instances that an earlier setting has left behind.
  if (path.empty() && context.options.UrlsOf("listen-zookeeper-urls").empty()) return nullptr;
  return std::make_unique<MirrorApi>(path, context);
}

}  // namespace

extern const Protocol kZooKeeperMirrorProtocol{.settings = {&zookeeper::kServicesPath, 1},
                                               .start = StartMirror};

}  // namespace cairn::server
