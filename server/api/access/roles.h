// Translates roles and grants between cairn.v1.Access and the stored records.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_ACCESS_ROLES_H_
#define CAIRN_SERVER_API_ACCESS_ROLES_H_

#include "absl/status/statusor.h"
#include "proto/cairn/v1/access.pb.h"
#include "storage/auth/auth_table.h"

namespace cairn::server {

// The error says what does not fit. KIND_EVERYTHING has no record.
absl::StatusOr<internal::GrantRecord> RecordOfGrant(const v1::Grant& grant);

// Fills in `rights` for the response's roles.
void AddOwnRights(const storage::AuthTable& table, v1::WhoAmIResponse* caller);
absl::StatusOr<v1::ListRolesResponse> ListRoles(const storage::AuthTable& table,
                                                const v1::ListRolesRequest& request);
absl::StatusOr<v1::CheckAccessResponse> CheckAccess(const storage::AuthTable& table,
                                                    const v1::CheckAccessRequest& request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_ROLES_H_
