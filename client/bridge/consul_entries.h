// Turns an entry of Consul's health/service into an instance.
//
// Thread safety: a pure function.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_ENTRIES_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_ENTRIES_H_

#include "client/bridge/json_fields.h"
#include "client/bridge/listing.h"

namespace cairn::client::bridge {

// The id of a copy's one check begins with this.
inline constexpr char kCopyCheck[] = "cairn-bridge:";

Instance ConsulInstanceOf(const Fields& entry, bool is_from_cairn);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_ENTRIES_H_
