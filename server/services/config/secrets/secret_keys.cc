#include "server/services/config/secrets/secret_keys.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/crypto/gcm.h"
#include "common/format_id.h"
#include "common/key_lines.h"
#include "common/message_text.h"
#include "storage/tables/config/content.h"

namespace cairn::server {
namespace {

constexpr size_t kMostSecretKeys = 32;
constexpr size_t kCipherPrefixBytes = storage::kSecretKeyIdBytes + kGcmNonceBytes;
// Everybody who may read a release sees its size, which must not give away the length of a password.
constexpr size_t kPaddedToBytes = 32;
constexpr char kPaddingMark = '\x80';

const unsigned char* CipherInput(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* CipherOutput(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

std::string KeyedDigest(std::string_view key, std::string_view text) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  CAIRN_CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), CipherInput(text), text.size(),
                   CipherOutput(digest), nullptr) != nullptr);
  return digest;
}

uint64_t IdOfKey(const Key256& key) {
  const std::string digest =
      KeyedDigest({reinterpret_cast<const char*>(key.data()), key.size()}, "cairn secret key id");
  uint64_t id = 0;
  for (size_t i = 0; i < storage::kSecretKeyIdBytes; ++i) id = id << 8 | CipherInput(digest)[i];
  return id;
}

// A ciphertext is valid only for the item that it was made for.
std::string PlaceOfSecret(std::string_view name_space, const v1::ConfigItem& item) {
  return std::string(name_space).append(1, '\0').append(item.key());
}

}  // namespace

absl::StatusOr<SecretKeys> SecretKeys::Parse(std::string_view text) {
  absl::StatusOr<std::vector<Key256>> lines = ParseKeyLines(text, kMostSecretKeys, "openssl rand -base64 32");
  if (!lines.ok()) return lines.status();
  SecretKeys parsed;
  for (Key256& key : *lines) {
    const uint64_t id = IdOfKey(key);
    if (!parsed.Has(id))
      parsed.keys_.push_back({id, Secret({reinterpret_cast<const char*>(key.data()), key.size()})});
    OPENSSL_cleanse(key.data(), key.size());
  }
  return parsed;
}

std::vector<uint64_t> SecretKeys::ids() const {
  std::vector<uint64_t> ids(keys_.size());
  std::ranges::transform(keys_, ids.begin(), &Key::id);
  return ids;
}

const SecretKeys::Key* SecretKeys::Find(uint64_t id) const {
  const auto found = std::ranges::find(keys_, id, &Key::id);
  return found == keys_.end() ? nullptr : &*found;
}

// Random nonces are safe for 2^32 values under one key, which no cluster publishes.
void SecretKeys::Encrypt(std::string_view name_space, v1::ConfigItem* item) const {
  EncryptWith(Secret::RandomBytes(kGcmNonceBytes).Reveal(), name_space, item);
}

// The nonce depends on all that GCM reads, so it repeats only for the same ciphertext.
void SecretKeys::EncryptComparably(std::string_view name_space, v1::ConfigItem* item) const {
  CAIRN_CHECK(!empty());
  std::string input = "cairn secret nonce";
  input.append(1, '\0')
      .append(name_space)
      .append(1, '\0')
      .append(item->key())
      .append(1, '\0')
      .append(item->value());
  EncryptWith(KeyedDigest(keys_.front().bytes.Reveal(), input).substr(0, kGcmNonceBytes), name_space, item);
}

void SecretKeys::EncryptWith(std::string_view nonce, std::string_view name_space,
                             v1::ConfigItem* item) const {
  CAIRN_CHECK(!empty());
  const Key& key = keys_.front();
  std::string prefix;
  for (size_t byte = storage::kSecretKeyIdBytes; byte-- > 0;)
    prefix.push_back(static_cast<char>(key.id >> (8 * byte)));
  prefix.append(nonce);

  std::string text = item->value() + kPaddingMark;
  text.resize((text.size() + kPaddedToBytes - 1) / kPaddedToBytes * kPaddedToBytes);
  item->clear_value();
  item->set_ciphertext(prefix +
                       GcmEncrypt(key.bytes.Reveal(), nonce, PlaceOfSecret(name_space, *item), text));
}

absl::StatusOr<std::string> SecretKeys::Decrypt(const std::string& name_space,
                                                const v1::ConfigItem& item) const {
  const Key* key = Find(storage::SecretKeyIdOf(item));
  if (key == nullptr) return absl::UnavailableError(MissingKeyText(name_space, item));
  const std::string_view stored = item.ciphertext();
  if (stored.size() > kCipherPrefixBytes + kGcmTagBytes) {
    const std::optional<std::string> text =
        GcmDecrypt(key->bytes.Reveal(), stored.substr(storage::kSecretKeyIdBytes, kGcmNonceBytes),
                   PlaceOfSecret(name_space, item), stored.substr(kCipherPrefixBytes));
    if (text) return text->substr(0, text->rfind(kPaddingMark));
  }
  return absl::DataLossError(absl::StrCat("the secret ", QuotedInMessage(item.key()), " of ", name_space,
                                          " is damaged: use another member, or set the secret again"));
}

std::string MissingKeyText(const std::string& name_space, const v1::ConfigItem& secret) {
  return absl::StrCat("this member lacks the key ", FormatId(storage::SecretKeyIdOf(secret)),
                      " of the secret ", QuotedInMessage(secret.key()), " in ", name_space,
                      ": add that key to its --secret-key-file; cairn doctor compares the members' keys");
}

}  // namespace cairn::server
