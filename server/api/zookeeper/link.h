// The transport below one ZooKeeper connection. cairnd uses a socket, and the simulator a fake.
//
// Thread safety: the core loop's thread. No call may destroy the connection, or call back into it, except
// that LogIn() may call `done` at once.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_LINK_H_
#define CAIRN_SERVER_API_ZOOKEEPER_LINK_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/access/caller.h"

namespace cairn::zookeeper {

// What the transport knows about a client when it connects.
struct Peer {
  std::string address;  // the IP address
  uint16_t port = 0;
  std::vector<std::string> certificate_names = {};  // the ids of the scheme `x509`
  std::optional<Caller> caller = std::nullopt;      // none: the client must log in first
};

class Link {
 public:
  virtual ~Link() = default;

  // Takes the content of `*bytes`, and leaves it empty. If unsent() is then not 0, the link later calls
  // Connection::OnSent().
  virtual void Send(std::string* bytes) = 0;
  virtual size_t unsent() const = 0;
  // Connection::wants_input() has become true again.
  virtual void ResumeInput() = 0;
  // The time since the client's machine has last acknowledged bytes.
  virtual absl::Duration TimeSinceAck() = 0;
  // Asks the gate. `token` may be empty. `done` is not called after Close().
  virtual void LogIn(std::string token, absl::AnyInvocable<void(absl::StatusOr<Caller>)> done) = 0;
  // Drops the unsent bytes.
  virtual void Close() = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_LINK_H_
