// Items' values as documents.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_DOCUMENTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_DOCUMENTS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/statusor.h"
#include "nlohmann/json.hpp"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server {

inline constexpr int kMaxDocumentDepth = 100;
inline constexpr size_t kMaxDocumentValues = 200'000;
inline constexpr size_t kMaxDocumentTextBytes = 16 << 20;  // of YAML, aliases written out

// TEXT: a string; PROPERTIES: an object of strings; the others: what they say. TOML's dates are strings.
// INVALID_ARGUMENT: it is not well formed (where), nests too deep or has too many values.
absl::StatusOr<nlohmann::json> ParseDocument(cairn::v1::ConfigFormat format, std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_DOCUMENTS_H_
