// Decides which items the keys of Spring Cloud Consul Config become. Below the prefix, `shop,prod/db/host`
// becomes `db.host` in `prod/shop`. Documents are laid flat, into the texts that Spring reads.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_CONSUL_LAYOUT_H_
#define CAIRN_CLIENT_CLI_CONFIG_CONSUL_LAYOUT_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/config_files/config_documents.h"

namespace cairn::client {

// The defaults are those of Spring's settings with the same names.
struct ConsulLayout {
  std::string prefix;  // empty, or it ends with a slash
  // Spring's `format`. If it is empty, keys and files both count, and a data key is refused.
  std::string format = {};
  std::string profile_separator = ",", data_key = "data", default_context = "application";
  // If there are any, only these end a name. A separator such as "-" needs them, because names contain it
  // too.
  std::vector<std::string> profiles = {};
};
inline const std::vector<std::string> kConsulFormats = {"key-value", "yaml", "properties", "files"};

using KeyValues = std::map<std::string, std::string>;  // the keys with the prefix

struct ConsulItems {
  ConfigItems items;
  std::map<std::string, std::string> paths;  // by the item's key: its folder, or the key of its document
  // In a profile's namespace: the keys that the application has without a profile. An earlier import may have
  // put them here too. Such a namespace can be without items.
  std::set<std::string> overridden;
};

struct ConsulPlan {
  std::map<std::string, ConsulItems> namespaces;  // by ENVIRONMENT/APPLICATION
  std::vector<std::string> warnings;
};

// Both fail with INVALID_ARGUMENT, and name the key.
absl::StatusOr<ConsulPlan> PlanConsulKeys(const KeyValues& keys, const ConsulLayout& layout);
// The prefix is the folder of one application. The plan's one namespace has no name.
absl::StatusOr<ConsulPlan> PlanConsulFolder(const KeyValues& keys, const ConsulLayout& layout);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_CONSUL_LAYOUT_H_
