// Resolves ${key} and ${key:default} in the values of a merged document, and in a plain file.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_PLACEHOLDERS_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_PLACEHOLDERS_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/api/spring_config/property_sources.h"

namespace cairn::server::spring {

// Only `properties` supply values, never the member's environment. A placeholder with an unknown key and no
// default stays as it is written. "\${" gives "${".
//
// INVALID_ARGUMENT: placeholders form a cycle, nest too deeply or produce too much text.
absl::StatusOr<Properties> ResolvePlaceholders(Properties properties);

// Resolves the placeholders in a plain file by the same rules. Properties that the file does not use may be
// faulty.
absl::StatusOr<std::string> ResolvePlaceholdersIn(std::string_view text, Properties properties);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_PLACEHOLDERS_H_
