// Sends HTTP requests to the servers of one registry. It keeps connections open, stays with one server
// until that fails or refuses, and slows down at a rate limit.
//
// Thread safety: safe. Each call blocks its thread, and has a connection of its own meanwhile.
#ifndef CAIRN_CLIENT_BRIDGE_SERVERS_H_
#define CAIRN_CLIENT_BRIDGE_SERVERS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/bridge/refusals.h"
#include "common/http/headers.h"

namespace cairn::client::bridge {

struct ServerOptions {
  Product product;
  std::string urls;  // separated by commas; each may have a login and a path
  // The files are read again while the bridge runs, so that they can be renewed.
  std::string ca_file = {}, cert_file = {}, key_file = {}, token_file = {};
  std::string user = {}, password = {};
};

struct Request {
  const char* method = "GET";
  std::string path;       // behind the URL's own path
  std::string body = {};  // JSON
  absl::Duration time_limit = absl::Seconds(15);
  std::vector<unsigned> accepts = {};           // statuses besides 2xx
  std::optional<size_t> server = std::nullopt;  // If it is set, no other server is tried.
};

struct Answer {
  unsigned status = 0;
  std::string body;
  AnswerHeaders headers;
  size_t server = 0;  // the position of its URL
};

class Servers {
 public:
  // INVALID_ARGUMENT for a wrong URL or file. Requests end early while `stop` is set. It is borrowed.
  static absl::StatusOr<std::unique_ptr<Servers>> Create(const ServerOptions& options,
                                                         const std::atomic<bool>& stop);
  virtual ~Servers() = default;

  // An error names each server's answer, and has a Cause. UNAVAILABLE: no server has judged the request.
  // PERMISSION_DENIED: status 401 or 403. INVALID_ARGUMENT: another status below 500. INTERNAL: a write has
  // got status 500.
  virtual absl::StatusOr<Answer> Ask(const Request& request) = 0;
  // Without logins and paths.
  virtual std::vector<std::string> addresses() const = 0;
  virtual bool has_met_rate_limit() const = 0;
};

// Calls `work` with each number below `count`, on up to `threads` threads, and waits for them.
void InParallel(size_t count, size_t threads, const std::function<void(size_t)>& work);

// Returns false if `stop` has ended the wait.
bool Pause(absl::Duration time, const std::atomic<bool>& stop);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_SERVERS_H_
