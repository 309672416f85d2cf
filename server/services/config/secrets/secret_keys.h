// The keys of --secret-key-file, which encrypt secret items with AES-256-GCM. docs/formats.md has the layout.
//
// A ciphertext is bound to its namespace and to its item's key, so it opens nowhere else.
//
// Thread safety: a value type.

#ifndef CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_KEYS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_KEYS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/crypto/secret.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server {

class SecretKeys {
 public:
  // Errors never quote the text.
  static absl::StatusOr<SecretKeys> Parse(std::string_view text);

  bool empty() const { return keys_.empty(); }
  // The first key encrypts. An id reveals nothing of its key.
  std::vector<uint64_t> ids() const;
  bool Has(uint64_t id) const { return Find(id) != nullptr; }

  // Replaces the item's value by its ciphertext. There must be a key.
  void Encrypt(std::string_view name_space, v1::ConfigItem* item) const;
  // The same, but equal values get equal ciphertexts.
  void EncryptComparably(std::string_view name_space, v1::ConfigItem* item) const;
  // Returns the value. UNAVAILABLE: the key is missing. DATA_LOSS: the ciphertext does not open.
  absl::StatusOr<std::string> Decrypt(const std::string& name_space, const v1::ConfigItem& item) const;

 private:
  struct Key {
    uint64_t id = 0;
    Secret bytes;
  };

  const Key* Find(uint64_t id) const;
  void EncryptWith(std::string_view nonce, std::string_view name_space, v1::ConfigItem* item) const;

  std::vector<Key> keys_;
};

// The keys that a member uses now.
struct SecretKeysInUse {
  SecretKeys keys;
  std::string file_problem;  // why the file's newest content is not in use; may be empty
};

// Says that this member lacks the key of a secret, and what to do.
std::string MissingKeyText(const std::string& name_space, const v1::ConfigItem& secret);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_KEYS_H_
