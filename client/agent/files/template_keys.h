// Keys in double quotes within a template, such as {{"größe"}} or {{#"%dev.port"}}. ctemplate allows only
// ASCII letters, digits and `_` in a name, so each quoted key is encoded as such a name before parsing.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_FILES_TEMPLATE_KEYS_H_
#define CAIRN_CLIENT_AGENT_FILES_TEMPLATE_KEYS_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace cairn::agent {

// Returns the template with every quoted key replaced by a name. Text outside of markers is unchanged. Calls
// `on_marker` with the result's text between each pair of delimiters, such as "#tls" or "port:json_escape".
std::string EncodeQuotedKeys(std::string_view text, absl::FunctionRef<void(std::string_view)> on_marker);

// Returns the name of a key without quotes: each character except ASCII letters and digits becomes `_`.
std::string MarkerOf(const std::string& key);

// Returns the key that `name` encodes, or nullopt for an ordinary name.
std::optional<std::string> QuotedKeyOf(std::string_view name);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_TEMPLATE_KEYS_H_
