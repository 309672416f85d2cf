// Finds the watched services that a template lists, and gives the values of their instances.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_
#define CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"
#include "client/instance_set.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// What the sections {{#CAIRN_SERVICE_name}} of one service do with standbys. A section tells them apart if it
// has CAIRN_STANDBY or CAIRN_PRIORITY.
struct StandbyUse {
  bool mixes = false;            // A section does not tell them apart.
  bool weighs_unmarked = false;  // Such a section prints weights.
  bool needs_weights = false;    // A section prints weights without the priority, as a load balancer's does.
};

inline constexpr std::string_view kServicePrefix = "CAIRN_SERVICE_";
inline constexpr std::string_view kActivePrefix = "CAIRN_ACTIVE_";

// Which markers of instances a template has.
class InstanceMarkers {
 public:
  // Call it for each marker in order. `name` has no modifiers, and that of a section begins with "#" or "/".
  void Add(std::string_view name);

  bool has_address() const { return has_address_; }
  bool has_port() const { return has_port_; }
  StandbyUse UseOf(const std::string& service) const;

 private:
  struct OpenSection {
    std::string name;
    bool has_weight = false;
    bool has_priority = false;
    bool has_standby = false;
  };

  bool has_address_ = false;
  bool has_port_ = false;
  std::vector<OpenSection> open_;
  std::map<std::string, StandbyUse> uses_;  // by the name of the section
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
// `service` is the name in the template. `warnings` gets a sentence for each instance whose address is
// unusable, and one if a standby looks like the other instances.
ServiceSections SectionsOf(const std::string& service, const client::InstanceSet& all,
                           const InstanceMarkers& markers, std::set<std::string>* warnings);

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
