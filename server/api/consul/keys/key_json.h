// A key of Consul's as its clients see it.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_KEYS_KEY_JSON_H_
#define CAIRN_SERVER_API_CONSUL_KEYS_KEY_JSON_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/json_writer.h"
#include "proto/internal/consul.pb.h"
#include "server/api/consul/keys/store_reads.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// An empty value is null, as in Consul; `Session` is there only while the key is locked.
JsonWriter& WriteConsulKey(const internal::ConsulEntry& entry, JsonWriter& json);

// Visits the keys among the rows of etcd's space, each with what its mark among the others says.
void VisitConsulKeys(const std::vector<ConsulRow>& rows,
                     absl::FunctionRef<void(const internal::ConsulEntry&)> visit);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_KEYS_KEY_JSON_H_
