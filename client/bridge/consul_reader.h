// Keeps the list of a Consul catalog current. It reads the services that ConsulWatch names. A round reads all
// of them, for the changes that no query shows.
//
// Thread safety: one thread at a time.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/bridge/listing.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

class ConsulReader {
 public:
  // `servers` is borrowed.
  ConsulReader(Servers& servers, bool is_cairn, Selection selection)
      : servers_(servers), is_cairn_(is_cairn), selection_(std::move(selection)) {}

  // As in Registry.
  absl::StatusOr<Listing> Read();
  void Follow(const std::atomic<bool>& stop, const std::function<void(absl::StatusOr<Listing>)>& report);

 private:
  using Names = std::set<std::string>;
  struct Service {
    size_t body_hash = 0;  // An equal answer is not parsed again.
    size_t entries = 0;
    std::shared_ptr<const std::vector<Instance>> instances = std::make_shared<const std::vector<Instance>>();
    std::string unseen = {};
  };

  absl::StatusOr<Names> ReadCatalog();
  // Those of the catalog, and those that may have left it or be hidden.
  absl::StatusOr<Names> AllNames();
  // These take out of `names` what they have read, also if they fail.
  absl::Status ReadServices(Names* names);
  absl::Status ReadEach(Names* names);
  // Any thread may call it.
  absl::StatusOr<Service> ReadService(const std::string& name, const Service& known) const;
  absl::Status CheckVanished(const std::vector<Instance>& before, const std::vector<Instance>& after) const;
  void Keep(const std::string& name, Service service);

  Servers& servers_;
  const bool is_cairn_;
  const Selection selection_;
  bool tells_rights_ = false;
  std::map<std::string, Service> services_;
  Listing listing_;
  Names changed_;            // since the last report
  bool has_shrunk_ = false;  // since the anchor was read
};

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_
