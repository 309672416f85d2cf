// What a path of Spring Cloud Config asks for, and the namespaces that answer it.
//
// Thread safety: value types and pure functions.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_CONFIG_REQUEST_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_CONFIG_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace cairn::server::spring {

inline constexpr size_t kMaxProfiles = 16;
inline constexpr size_t kMaxApplications = 8;

struct ConfigRequest {
  // An environment lists the sources. A plain file is one item. The other forms are one merged document.
  enum class Form : uint8_t { kEnvironment, kYaml, kJson, kProperties, kPlainFile };

  Form form = Form::kEnvironment;
  std::string tenant;
  std::vector<std::string> applications;  // A later one is stronger.
  std::vector<std::string> profiles;      // A later one is stronger.
  std::optional<std::string> label;
  std::string merged_name;  // APP-PROFILES of a merged document
  std::string file;         // the path of a plain file
  bool resolves_placeholders = true;
};

// `path` has no leading slash. With `uses_default_label`, a plain file stands where the label would.
//
// NOT_FOUND: the API has no such path. INVALID_ARGUMENT: the tenant's name is
// invalid, or the path has too many names or is not UTF-8.
absl::StatusOr<ConfigRequest> ParseConfigPath(std::string_view path, bool uses_default_label);

// The name of a merged document is split at its last dash. If those applications have no namespace, this call
// moves the split to the last dash whose profiles have one, as for the profile "eu-test" in "shop-eu-test".
void ChooseSplit(absl::FunctionRef<bool(const std::string& name_space)> exists, ConfigRequest* request);

struct SourceName {
  std::string name_space;
  std::string shown;      // the name of the property source
  std::string file_stem;  // of the Config Server's files with these properties, such as "shop-prod"
  bool beats_default_profile = false;  // The request names its profile after `default`.
};

// The strongest source comes first. A name that no namespace can have gives no source.
std::vector<SourceName> SourcesOf(const ConfigRequest& request);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_CONFIG_REQUEST_H_
