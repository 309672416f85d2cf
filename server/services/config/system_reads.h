// Reads of records of the system space that nobody keeps in memory. What is cold is read off the loop.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SYSTEM_READS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SYSTEM_READS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

class SystemReads {
 public:
  using Records = std::vector<std::pair<std::string, std::shared_ptr<const std::string>>>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<Records>)>;

  // Borrowed.
  explicit SystemReads(Kernel& kernel) : kernel_(kernel) {}

  // All that there are in these scopes, in their order, as of the revision visible now.
  void Read(const Caller& caller, std::vector<storage::ScanScope> scopes, Done done);
  // The store goes, or the member stops: ends all that are under way.
  void FailAll(const absl::Status& why);

 private:
  Kernel& kernel_;
  uint64_t next_id_ = 1;
  std::map<uint64_t, Done> waiting_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SYSTEM_READS_H_
