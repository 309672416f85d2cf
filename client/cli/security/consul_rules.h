// Reads the rules of a Consul ACL policy, and finds rules that cairn's roles cannot express.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_SECURITY_CONSUL_RULES_H_
#define CAIRN_CLIENT_CLI_SECURITY_CONSUL_RULES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::client {

struct ConsulRule {
  // Among rules for the same name, Consul follows the one with the greatest value. `list` is kRead.
  enum class Level : uint8_t { kRead, kWrite, kDeny };

  std::string resource;  // such as "key", without "_prefix"
  bool prefix = false;
  std::string name;  // empty for resources without names, such as "operator"
  Level level = Level::kRead;
};

// Takes HCL or JSON. INVALID_ARGUMENT for bad syntax, an unknown resource, and Consul Enterprise's
// namespaces, partitions and Sentinel code.
absl::StatusOr<std::vector<ConsulRule>> ParseConsulRules(std::string_view text);

// Returns for example: key_prefix "shop/" write
std::string ConsulRuleText(const ConsulRule& rule);

// Consul follows the most specific rule, and cairn adds rights up. Returns a sentence for each rule on keys,
// services, nodes or `operator` that takes away what another one gives.
std::vector<std::string> FindNarrowingRules(const std::vector<ConsulRule>& rules);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_SECURITY_CONSUL_RULES_H_
