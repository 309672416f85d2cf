#include "server/services/config/secrets/secrets.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/tables/config/content.h"

namespace cairn::server {
namespace {

absl::Status NoKeyForSecrets() {
  return absl::FailedPreconditionError(
      "this member has no key for secrets: write one with openssl rand -base64 32 > FILE, and start all "
      "members with --secret-key-file FILE");
}

}  // namespace

bool SetsSecrets(const v1::ConfigEdit& edit) {
  return std::any_of(edit.set().begin(), edit.set().end(),
                     [](const v1::ConfigItem& item) { return item.secret(); });
}

bool Secrets::MayReveal(const Caller& caller, const std::string& name_space) const {
  return kernel_.Allows(caller, storage::Need::Config(internal::CONFIG_REVEAL, name_space));
}

bool Secrets::KnowsEqual(const Caller& caller, const std::string& name_space, const v1::ConfigItem& a,
                         const v1::ConfigItem& b) const {
  if (!a.secret() || !b.secret() || !MayReveal(caller, name_space)) return false;
  const absl::StatusOr<std::string> value = keys().Decrypt(name_space, a);
  return value.ok() && value == keys().Decrypt(name_space, b);
}

absl::Status Secrets::Encrypt(const Caller& caller, const std::string& name_space, FindFormer find_former,
                              v1::ConfigEdit* edit) const {
  if (!SetsSecrets(*edit)) return absl::OkStatus();
  if (keys().empty()) return NoKeyForSecrets();
  // A value that is set again keeps its ciphertext, so that it makes no release. Other callers could test
  // guesses that way.
  const bool may_compare = MayReveal(caller, name_space);
  const uint64_t first_key = keys().ids().front();
  for (v1::ConfigItem& item : *edit->mutable_set()) {
    if (!item.secret()) continue;
    const v1::ConfigItem* former = may_compare ? find_former(item.key()) : nullptr;
    if (former != nullptr && former->secret() && storage::SecretKeyIdOf(*former) == first_key) {
      const absl::StatusOr<std::string> value = keys().Decrypt(name_space, *former);
      if (value.ok() && *value == item.value()) {
        item.clear_value();
        item.set_ciphertext(former->ciphertext());
        continue;
      }
    }
    keys().Encrypt(name_space, &item);
  }
  return absl::OkStatus();
}

absl::Status Secrets::Reencrypt(const std::string& name_space, v1::ConfigEdit* edit) const {
  for (v1::ConfigItem& item : *edit->mutable_set()) {
    if (!item.secret()) continue;
    if (item.has_ciphertext()) {
      absl::StatusOr<std::string> value = keys().Decrypt(name_space, item);
      if (!value.ok()) continue;
      item.set_value(*std::move(value));
    }
    if (keys().empty()) return NoKeyForSecrets();
    keys().Encrypt(name_space, &item);
  }
  return absl::OkStatus();
}

absl::StatusOr<Withheld> Secrets::Decide(const Caller& caller, SecretMode mode,
                                         const std::vector<std::string>& sources) const {
  Withheld withheld;
  for (const std::string& source : sources) {
    if (mode == SecretMode::kWithheld ||
        (mode == SecretMode::kValuesOrWithheld && !MayReveal(caller, source))) {
      withheld.push_back(source);
      continue;
    }
    absl::Status allowed = kernel_.Check(caller, storage::Need::Config(internal::CONFIG_REVEAL, source));
    if (!allowed.ok()) return allowed;
  }
  return withheld;
}

absl::Status Secrets::Show(const std::string& name_space, const Withheld& withheld,
                           v1::ConfigItem* secret) const {
  if (std::ranges::count(withheld, name_space) > 0) {
    secret->set_withheld(true);
  } else {
    absl::StatusOr<std::string> value = keys().Decrypt(name_space, *secret);
    if (!value.ok()) return value.status();
    secret->set_value(*std::move(value));
  }
  secret->clear_ciphertext();
  return absl::OkStatus();
}

absl::Status Secrets::Show(const Caller& caller, SecretMode mode, const std::string& name_space,
                           Items* items) const {
  std::vector<v1::ConfigItem*> secrets;
  for (v1::ConfigItem& item : *items) {
    if (item.secret()) secrets.push_back(&item);
  }
  return ShowEach(caller, mode, name_space, secrets);
}

absl::Status Secrets::Show(const Caller& caller, SecretMode mode, const std::string& name_space,
                           v1::ConfigDiff* diff) const {
  std::vector<v1::ConfigItem*> secrets;
  for (v1::ConfigItemChange& change : *diff->mutable_items()) {
    if (change.before().secret()) secrets.push_back(change.mutable_before());
    if (change.after().secret()) secrets.push_back(change.mutable_after());
  }
  return ShowEach(caller, mode, name_space, secrets);
}

absl::Status Secrets::ShowEach(const Caller& caller, SecretMode mode, const std::string& name_space,
                               const std::vector<v1::ConfigItem*>& secrets) const {
  if (secrets.empty()) return absl::OkStatus();
  const absl::StatusOr<Withheld> withheld = Decide(caller, mode, {name_space});
  if (!withheld.ok()) return withheld.status();
  for (v1::ConfigItem* secret : secrets) {
    if (absl::Status status = Show(name_space, *withheld, secret); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::server
