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

#include "absl/status/statusor.h"
#include "client/bridge/listing.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

// The id of a copy's one check begins with this.
inline constexpr char kCopyCheck[] = "cairn-bridge:";

class ConsulReader {
 public:
  // `servers` is borrowed. ConsulRegistry explains the others.
  ConsulReader(Servers& servers, bool is_cairn, bool must_see_all)
      : servers_(servers), is_cairn_(is_cairn), must_see_all_(must_see_all) {}

  // As in Registry.
  absl::StatusOr<Listing> Read();
  void Follow(const std::atomic<bool>& stop, const std::function<void(absl::StatusOr<Listing>)>& report);

 private:
  absl::StatusOr<Listing> ReadServices(const std::set<std::string>& names);

  Servers& servers_;
  const bool is_cairn_, must_see_all_;
  Listing listing_;
};

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_READER_H_
