// Finds the initial members in DNS SRV records (--discovery-srv). It asks until the records are complete.
//
// Thread safety: the core loop's thread.
// Lifetime:      `done` may destroy it, and is not called after the destructor.

#ifndef CAIRN_SERVER_JOINING_SRV_SEARCH_H_
#define CAIRN_SERVER_JOINING_SRV_SEARCH_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/lifetime.h"
#include "server/loop/asio_loop.h"
#include "server/settings/options.h"
#include "server/telemetry/log.h"

namespace cairn::server {

class SrvSearch {
 public:
  // This member has its own name in the list. The others are named after their addresses.
  using Done = std::function<void(std::vector<InitialMember>)>;

  SrvSearch(Options options, AsioLoop& loop, Logger& log, Done done);

 private:
  void Ask();
  void Take(absl::StatusOr<std::vector<InitialMember>> members);

  const Options options_;
  AsioLoop& loop_;
  Logger& log_;
  Done done_;
  std::string last_reason_;
  std::unique_ptr<Timer> timer_;
  // A lookup may end after the destructor.
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_JOINING_SRV_SEARCH_H_
