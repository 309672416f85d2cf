// The fields that Consul's requests have, and what becomes of all others.
//
// A name matches in any case and with underscores. A name that is nearly a known one is refused, because
// ignoring "Prot" would register an instance without a port. Other unknown names are accepted.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_KNOWN_FIELDS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_KNOWN_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

enum class ConsulBody : uint8_t { kService, kCheck, kCatalogRegistration, kCatalogRemoval, kSession };

bool IsSameFieldName(std::string_view a, std::string_view b);

// True for null, false, 0, and an empty text, list or object. Many clients send every field that they know.
bool IsZeroValue(const ConsulJson& value);
inline bool IsEmptyText(const ConsulJson& value) { return value.is_string() && IsZeroValue(value); }

// Returns INVALID_ARGUMENT, with the right name, if `body` or an object in it has a misspelt field. Appends
// the paths of the fields that have no effect here to `ignored`, unless that is nullptr.
absl::Status CheckFieldNames(const ConsulJson& body, ConsulBody kind,
                             std::vector<std::string>* ignored = nullptr);

// Returns the fields of a service that are only stored and shown, in Consul's spelling: Kind, SocketPath,
// TaggedAddresses, Proxy, Connect and Locality. Zero values are left out. INVALID_ARGUMENT: a value has the
// wrong type, which would make typed clients fail to read the whole list of instances.
absl::StatusOr<ConsulJson> DescriptiveFieldsOf(const ConsulJson& service);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_KNOWN_FIELDS_H_
