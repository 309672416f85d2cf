// Finds the watched services that a template lists, and gives the values of their instances.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_
#define CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// Returns the watch that {{#CAIRN_SERVICE_name}} means. `name` is SERVICE or NAMESPACE_SERVICE.
// NOT_FOUND: no watch has that name. INVALID_ARGUMENT: several watches have it.
absl::StatusOr<WatchConfig> WatchNamed(const std::string& name, const std::vector<WatchConfig>& watches);

// Returns the value of a marker such as CAIRN_ADDRESS, or nullopt if instances have no such marker.
// Control characters become `_`, so that an instance cannot add a line to a file.
std::optional<std::string> InstanceValue(const v1::Instance& instance, const std::string& marker);

// True if the marker gives free text of whoever registered the instance.
bool IsFreeText(const std::string& marker);
// Replaces each character that could end a word or a string in a file by `_`.
std::string AsOneWord(const std::string& text);

// For {{#CAIRN_TAG_name}}, returns whether the instance has the tag. Returns nullopt for other sections.
std::optional<bool> InstanceSection(const v1::Instance& instance, const std::string& marker);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_TEMPLATE_SERVICES_H_
