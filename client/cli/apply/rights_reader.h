// Reads the sections `roles`, `users`, `quotas` and `protections` of cairn.yaml.
#ifndef CAIRN_CLIENT_CLI_APPLY_RIGHTS_READER_H_
#define CAIRN_CLIENT_CLI_APPLY_RIGHTS_READER_H_

#include <string>
#include <vector>

#include "client/agent/settings/yaml_section.h"
#include "client/cli/apply/folder.h"
#include "common/formats/document.h"

namespace cairn::client::apply {

// `file_name` is for the places of users and protections. Faults go to `file`.
DeclaredRights ReadRights(agent::YamlFile& file, const std::string& file_name, const formats::Node& root);

// Returns the entries of the map `key` within `node`. A value that is neither a map nor null is a fault.
const std::vector<formats::Node>& EntriesOf(agent::YamlFile& file, const formats::Node& node,
                                            const std::string& key);
// Returns false if the key is missing. Other values than true and false are a fault.
bool ReadFlag(agent::YamlSection& section, const std::string& key);
// True for an entry {absent: true}. Other settings beside that are a fault.
bool IsAbsent(agent::YamlFile& file, const formats::Node& entry);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_RIGHTS_READER_H_
