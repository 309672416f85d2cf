// Decides which connections a full gRPC port serves. Internal to server/wire/rpc.
//
// A connection that finds no free place becomes a guest. A guest may make the calls that no limit delays,
// such as probes and the administration. For any other call it needs a place, which it takes from the address
// with the most connections. If its own address has about as many, it is turned away. That address then gets
// no guest for a second, because most clients try another member only if a new connection fails.
//
// Thread safety: none; the loop's thread.
#ifndef CAIRN_SERVER_WIRE_RPC_PLACES_H_
#define CAIRN_SERVER_WIRE_RPC_PLACES_H_

#include <chrono>
#include <cstddef>
#include <deque>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "server/wire/rpc/server.h"
#include "server/wire/socket/port_holders.h"

namespace cairn::rpc {

class Connection;

class Places {
 public:
  static constexpr size_t kMaxGuests = 64;
  // Connections without a place that have not yet shown their protocol. HTTP/1 has a limit of its own.
  static constexpr size_t kMaxArrivals = 128;

  Places(const ServerOptions& options, ServerStats& stats) : options_(options), stats_(stats) {}

  void OnAccepted(Connection& connection);
  // Returns false if the connection must close.
  bool OnHttp2(Connection& connection);
  // For a connection without a place. Returns false if it gets none.
  bool Claim(Connection& connection);
  void Remove(Connection& connection);
  // Closes the next HTTP/2 connection from the same address, if it comes within a second. The client then
  // backs off, and all later connections from its host get through.
  void FailNextConnectionOf(Connection& connection);

 private:
  bool MustFail(Connection& connection);
  bool TakeFreePlace(Connection& connection);
  bool OutranksLargestHolder(Connection& connection) const;
  Connection& VictimOfLargestHolder() const;
  void Evict(Connection& connection);
  void CountRefusal();

  const ServerOptions& options_;
  ServerStats& stats_;
  wire::PortHolders holders_;
  absl::flat_hash_map<Connection*, wire::PortHolders::Holder*> placed_;
  std::deque<Connection*> arrivals_;  // the oldest first
  std::deque<Connection*> guests_;    // the oldest first
  std::chrono::steady_clock::time_point guest_replaced_at_;
  absl::flat_hash_map<std::string, std::chrono::steady_clock::time_point> turned_away_at_;  // by network
  struct Failure {
    std::string address;
    std::chrono::steady_clock::time_point until;
  };
  std::deque<Failure> failures_;  // the oldest first
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_PLACES_H_
