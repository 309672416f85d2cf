// Fetches the documents of issuers over HTTPS, on a thread of its own that starts with the first request.
//
// It follows no redirect, reads at most 256 KiB in five seconds, and goes only where health checks may go.
//
// Thread safety: the core loop's thread.
// Lifetime:      the loop and the targets outlive it. The destructor drops the requests under way.
#ifndef CAIRN_SERVER_KEY_FETCHER_H_
#define CAIRN_SERVER_KEY_FETCHER_H_

#include <memory>
#include <string>

#include "server/loop/asio_loop.h"
#include "server/services/access/issuer_keys.h"
#include "server/services/health/check_targets.h"

namespace cairn::server {

class KeyFetcher {
 public:
  // `token_file` may be empty.
  KeyFetcher(AsioLoop& loop, const CheckTargets& targets, std::string token_file);
  ~KeyFetcher();

  void Fetch(DocumentRequest request, absl::AnyInvocable<void(absl::StatusOr<std::string>)> done);

 private:
  class Worker;

  AsioLoop& loop_;
  const CheckTargets& targets_;
  const std::string token_file_;
  std::unique_ptr<Worker> worker_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_KEY_FETCHER_H_
