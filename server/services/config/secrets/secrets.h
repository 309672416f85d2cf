// Decides who gets the values of secrets, and converts secret items between their three forms:
//
//   in a request   `secret` and `value`
//   stored         `secret` and `ciphertext`
//   in an answer   `secret`, and `value` or `withheld`
//
// Thread safety: the core loop's thread.

#ifndef CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRETS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRETS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/services/config/secrets/secret_keys.h"

namespace cairn::server {

// What a request asks for.
enum class SecretMode : uint8_t {
  kValues,  // The call is refused without the right.
  kValuesOrWithheld,
  kWithheld,
};

template <typename Request>
SecretMode SecretModeOf(const Request& request) {
  if (request.withhold_secrets()) return SecretMode::kWithheld;
  return request.understands_secrets() ? SecretMode::kValuesOrWithheld : SecretMode::kValues;
}

// The namespaces whose secrets an answer withholds.
using Withheld = std::vector<std::string>;

bool SetsSecrets(const v1::ConfigEdit& edit);

class Secrets {
 public:
  using Items = google::protobuf::RepeatedPtrField<v1::ConfigItem>;
  // Returns the stored item that an edit replaces, or null.
  using FindFormer = absl::FunctionRef<const v1::ConfigItem*(const std::string& key)>;

  // Both are borrowed. `in_use` may be null, and its content may change between calls.
  Secrets(Kernel& kernel, const SecretKeysInUse* in_use)
      : kernel_(kernel), in_use_(in_use == nullptr ? no_keys_ : *in_use) {}

  const SecretKeysInUse& in_use() const { return in_use_; }
  const SecretKeys& keys() const { return in_use_.keys; }
  // Asks without any consequence.
  bool MayReveal(const Caller& caller, const std::string& name_space) const;

  // True if two stored items are secrets with one value. Always false for a caller who may not reveal them,
  // because that caller could test guesses.
  bool KnowsEqual(const Caller& caller, const std::string& name_space, const v1::ConfigItem& a,
                  const v1::ConfigItem& b) const;

  // --- Writing ---

  // Gives the secrets of a marked edit their stored form. FAILED_PRECONDITION: this member has no key.
  absl::Status Encrypt(const Caller& caller, const std::string& name_space, FindFormer find_former,
                       v1::ConfigEdit* edit) const;
  // The same for an edit whose secrets may be stored already. Those move to the first key if they can be
  // opened.
  absl::Status Reencrypt(const std::string& name_space, v1::ConfigEdit* edit) const;

  // --- Reading ---

  // `sources` are the namespaces that store the secrets of an answer. A watch ends if it later loses a right
  // that this call has used.
  absl::StatusOr<Withheld> Decide(const Caller& caller, SecretMode mode,
                                  const std::vector<std::string>& sources) const;
  // Gives a stored secret its form in an answer.
  absl::Status Show(const std::string& name_space, const Withheld& withheld, v1::ConfigItem* secret) const;
  // Decide() and Show() for the stored items of one namespace.
  absl::Status Show(const Caller& caller, SecretMode mode, const std::string& name_space, Items* items) const;
  absl::Status Show(const Caller& caller, SecretMode mode, const std::string& name_space,
                    v1::ConfigDiff* diff) const;

 private:
  absl::Status ShowEach(const Caller& caller, SecretMode mode, const std::string& name_space,
                        const std::vector<v1::ConfigItem*>& secrets) const;

  Kernel& kernel_;
  const SecretKeysInUse no_keys_ = {};
  const SecretKeysInUse& in_use_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRETS_H_
