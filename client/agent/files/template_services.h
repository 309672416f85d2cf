// Finds the watched services that a template lists, and gives the values of their instances.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_
#define CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// Which markers of instances a template has anywhere.
struct InstanceMarkers {
  // `name` has no modifiers. That of a section begins with "#".
  void Add(std::string_view name);
  bool tells_standbys() const { return has_priority || has_standby; }

  bool has_address = false;
  bool has_port = false;
  bool has_weight = false;
  bool has_priority = false;
  bool has_standby = false;
};

struct ListedInstance {
  const v1::Instance* instance;
  uint32_t weight;  // as the template prints it
  bool is_standby = false;
};
using InstanceList = std::vector<ListedInstance>;

// The lists point into the argument of SectionsOf.
struct ServiceSections {
  InstanceList healthy;  // {{#CAIRN_SERVICE_name}}
  InstanceList active;   // {{#CAIRN_ACTIVE_name}}: the instances that get calls
};
// `warnings` gets a sentence for each instance whose address is unusable.
ServiceSections SectionsOf(const std::vector<v1::Instance>& all, const InstanceMarkers& markers,
                           std::set<std::string>* warnings);

std::string NameInWarning(const v1::Instance& instance);

// Returns the watch that {{#CAIRN_SERVICE_name}} means. `name` is SERVICE or NAMESPACE_SERVICE.
// NOT_FOUND: no watch has that name. INVALID_ARGUMENT: several watches have it.
absl::StatusOr<WatchConfig> WatchNamed(const std::string& name, const std::vector<WatchConfig>& watches);

// Returns the value of a marker such as CAIRN_ADDRESS, or nullopt if instances have no such marker.
// Control characters become `_`, so that an instance cannot add a line to a file.
std::optional<std::string> InstanceValue(const ListedInstance& listed, const std::string& marker);

// True if the marker gives free text of whoever registered the instance.
bool IsFreeText(const std::string& marker);
// Replaces each character that could end a word or a string in a file by `_`.
std::string AsOneWord(const std::string& text);

// Returns whether {{#CAIRN_TAG_name}}, {{#CAIRN_TLS}} or {{#CAIRN_STANDBY}} is shown. Returns nullopt for
// other sections.
std::optional<bool> InstanceSection(const ListedInstance& listed, const std::string& marker);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_
