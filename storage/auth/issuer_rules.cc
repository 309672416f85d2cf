#include "storage/auth/issuer_rules.h"

#include <algorithm>
#include <vector>

namespace cairn::storage {
namespace {

constexpr size_t kMaxIssuers = 16;
constexpr int kMaxBindings = 1000;
constexpr size_t kMaxIssuerBytes = 1 << 20;

ClientError WriteIssuer(const internal::IssuerRecord& issuer, AuthTxn* txn) {
  txn->PutRow(std::string(kIssuerPrefix) + issuer.name(), issuer.SerializeAsString());
  return ClientError::kOk;
}

bool HaveSameClaims(const internal::IssuerBinding& a, const internal::IssuerBinding& b) {
  return std::ranges::equal(a.claims(), b.claims(), [](const auto& one, const auto& other) {
    return one.name() == other.name() && one.value() == other.value();
  });
}

std::string SettingsOf(internal::IssuerRecord issuer) {
  issuer.clear_bindings();
  issuer.clear_version();
  issuer.clear_keys_version();
  internal::IssuerKeys& keys = *issuer.mutable_keys();
  keys.clear_authorization_url();
  keys.clear_token_url();
  if (!issuer.fixed_keys()) keys.clear_keys();
  return issuer.SerializeAsString();
}

// Returns false if no binding was dropped.
bool DropBindings(const internal::IssuerBinding& pattern, internal::IssuerRecord* issuer) {
  auto& all = *issuer->mutable_bindings();
  const int before = all.size();
  const auto matches = [&pattern](const internal::IssuerBinding& binding) {
    return binding.user() == pattern.user() && (pattern.claims().empty() || HaveSameClaims(binding, pattern));
  };
  all.erase(std::remove_if(all.begin(), all.end(), matches), all.end());
  return all.size() != before;
}

}  // namespace

ClientError PutIssuer(const internal::AuthCommand::PutIssuer& request, AuthTxn* txn) {
  if (!txn->knows_limits()) return ClientError::kLevelTooLow;
  const AuthTable& table = txn->table();
  internal::IssuerRecord issuer = request.issuer();
  for (const auto& [name, other] : table.issuers()) {
    const bool takes_same_tokens = other.url() == issuer.url() && other.audience() == issuer.audience();
    if (name == issuer.name() ? !request.replace() : takes_same_tokens) return ClientError::kIssuerExists;
  }
  if (const internal::IssuerRecord* old = table.FindIssuer(issuer.name())) {
    // A new version would end the issuer's streams each time that a script runs again.
    if (SettingsOf(*old) == SettingsOf(issuer)) return ClientError::kOk;
    *issuer.mutable_bindings() = old->bindings();
    // Logins must go on until the next fetch.
    if (!issuer.fixed_keys() && !old->fixed_keys() && old->url() == issuer.url() &&
        old->keys_url() == issuer.keys_url())
      *issuer.mutable_keys() = old->keys();
  } else if (table.issuers().size() >= kMaxIssuers) {
    return ClientError::kIssuersFull;
  }
  issuer.set_version(table.revision() + 1);
  return WriteIssuer(issuer, txn);
}

ClientError RemoveIssuer(const std::string& name, AuthTxn* txn) {
  if (txn->table().FindIssuer(name) == nullptr) return ClientError::kIssuerNotFound;
  txn->DeleteRow(std::string(kIssuerPrefix) + name);
  return ClientError::kOk;
}

ClientError AddBinding(const internal::AuthCommand::Binding& request, AuthTxn* txn) {
  const AuthTable& table = txn->table();
  const internal::IssuerRecord* found = table.FindIssuer(request.issuer());
  if (found == nullptr) return ClientError::kIssuerNotFound;
  if (table.FindUser(request.binding().user()) == nullptr) return ClientError::kUserNotFound;
  const auto is_same = [&request](const internal::IssuerBinding& other) {
    return other.user() == request.binding().user() && HaveSameClaims(other, request.binding());
  };
  if (std::ranges::any_of(found->bindings(), is_same)) return ClientError::kOk;
  internal::IssuerRecord issuer = *found;
  internal::IssuerBinding& added = *issuer.add_bindings() = request.binding();
  added.set_id(table.revision() + 1);
  if (issuer.bindings_size() > kMaxBindings || issuer.ByteSizeLong() > kMaxIssuerBytes)
    return ClientError::kIssuersFull;
  return WriteIssuer(issuer, txn);
}

ClientError RemoveBinding(const internal::AuthCommand::Binding& request, AuthTxn* txn) {
  const internal::IssuerRecord* found = txn->table().FindIssuer(request.issuer());
  if (found == nullptr) return ClientError::kIssuerNotFound;
  internal::IssuerRecord issuer = *found;
  return DropBindings(request.binding(), &issuer) ? WriteIssuer(issuer, txn) : ClientError::kBindingNotFound;
}

ClientError SetIssuerKeys(const internal::AuthCommand::FetchedKeys& request, AuthTxn* txn) {
  const internal::IssuerRecord* found = txn->table().FindIssuer(request.issuer());
  if (found == nullptr || found->version() != request.version()) return ClientError::kIssuerNotFound;
  internal::IssuerRecord issuer = *found;
  *issuer.mutable_keys() = request.keys();
  issuer.set_keys_version(issuer.keys_version() + 1);
  return WriteIssuer(issuer, txn);
}

void RemoveBindingsOfUser(const std::string& user, AuthTxn* txn) {
  internal::IssuerBinding pattern;
  pattern.set_user(user);
  std::vector<internal::IssuerRecord> changed;
  for (const auto& [name, stored] : txn->table().issuers()) {
    internal::IssuerRecord issuer = stored;
    if (DropBindings(pattern, &issuer)) changed.push_back(std::move(issuer));
  }
  for (const internal::IssuerRecord& issuer : changed) WriteIssuer(issuer, txn);
}

}  // namespace cairn::storage
