// Which instances of a service are meant, as a value that can be compared: selectors that mean the same have
// the same key, so that those who ask for the same share the answer.
//
// Thread safety: immutable.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_SELECTOR_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_SELECTOR_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

using storage::IsHealthy;

class InstanceSelector {
 public:
  // All instances.
  InstanceSelector() = default;
  explicit InstanceSelector(const cairn::v1::Selector& selector);

  bool Matches(const cairn::v1::Instance& instance) const;
  // Empty: it selects all.
  const std::string& key() const { return key_; }

 private:
  std::vector<std::string> tags_;                              // sorted, each once
  std::vector<std::pair<std::string, std::string>> metadata_;  // by key
  std::string version_;
  std::string zone_;
  bool only_healthy_ = false;
  std::string key_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_SELECTOR_H_
