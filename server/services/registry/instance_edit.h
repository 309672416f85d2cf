// What Registry.Edit may change in an instance.
//
// Thread safety: free functions.

#ifndef CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_

#include "absl/status/status.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// INVALID_ARGUMENT: the request breaks a limit, or names a metadata key of another API.
absl::Status CheckInstanceEdit(const v1::EditRequest& request);

// Returns false if the instance was already as the request wants it.
bool ApplyInstanceEdit(const v1::EditRequest& request, v1::Instance* instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_
