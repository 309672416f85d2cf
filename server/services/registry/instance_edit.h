// What an edit may change in an instance. The store keeps those fields apart from the registration.
//
// Thread safety: free functions.

#ifndef CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_

#include "absl/status/status.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/registry.pb.h"

namespace cairn::server {

// INVALID_ARGUMENT: the request breaks a limit, or names a metadata key of another API.
absl::Status CheckInstanceEdit(const v1::EditRequest& request);

// Returns false if the instance was already as the request wants it.
bool ApplyInstanceEdit(const v1::EditRequest& request, v1::Instance* instance);

// An edit has turned `before` into `after`. Returns how that differs from the program's own form.
internal::EditedFields EditedFieldsOf(const v1::Instance& own, const v1::Instance& before,
                                      const v1::Instance& after);
// Puts the fields into the program's own form, and names them in its decision.
void ShowEditedFields(const internal::EditedFields& fields, v1::Instance* instance);

// True if two registrations describe the same program. States and Consul's bookkeeping do not count.
bool IsSameRegistration(const v1::Instance& a, const v1::Instance& b);
// Leaves the fields that are stored as the spec.
void KeepOwnersFields(v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_EDIT_H_
