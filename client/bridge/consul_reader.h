// Keeps the list of a Consul catalog current. Consul limits the connections from one address, so it does not
// watch each service. Two blocking queries tell it which services to read again.
//
// Thread safety: one thread at a time.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/bridge/listing.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

// The id of a copy's one check begins with this.
inline constexpr char kCopyCheck[] = "cairn-bridge:";

class ConsulReader {
 public:
  // `servers` is borrowed. ConsulRegistry explains the others.
  ConsulReader(Servers& servers, bool is_cairn, Selection selection)
      : servers_(servers), is_cairn_(is_cairn), selection_(std::move(selection)) {}

  // As in Registry.
  absl::StatusOr<Listing> Read();
  void Follow(const std::atomic<bool>& stop, const std::function<void(absl::StatusOr<Listing>)>& report);

 private:
  absl::StatusOr<std::set<std::string>> ReadCatalog();
  // Those of the catalog, and those that may have left it.
  absl::StatusOr<std::set<std::string>> AllNames();
  absl::StatusOr<Listing> ReadServices(const std::set<std::string>& names);
  // Updates `listing_`, and returns the names without any entry.
  absl::StatusOr<std::set<std::string>> ReadEach(const std::set<std::string>& names);

  Servers& servers_;
  const bool is_cairn_;
  const Selection selection_;
  Listing listing_;
};

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_
