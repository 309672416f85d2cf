// Applies the commands that change issuers of JWTs. A command that fails changes nothing.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_AUTH_ISSUER_RULES_H_
#define CAIRN_STORAGE_AUTH_ISSUER_RULES_H_

#include <string>

#include "storage/auth/auth_rules.h"

namespace cairn::storage {

// These four use the next auth revision as a version or an id, so the caller must raise it after kOk.
ClientError PutIssuer(const internal::AuthCommand::PutIssuer& request, AuthTxn* txn);
ClientError RemoveIssuer(const std::string& name, AuthTxn* txn);
ClientError AddBinding(const internal::AuthCommand::Binding& request, AuthTxn* txn);
ClientError RemoveBinding(const internal::AuthCommand::Binding& request, AuthTxn* txn);

ClientError SetIssuerKeys(const internal::AuthCommand::FetchedKeys& request, AuthTxn* txn);
void RemoveBindingsOfUser(const std::string& user, AuthTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_ISSUER_RULES_H_
