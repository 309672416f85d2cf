#include "server/services/config/secret_keys.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/format_id.h"
#include "common/key_lines.h"
#include "common/message_text.h"
#include "storage/tables/config/content.h"

namespace cairn::server {
namespace {

constexpr size_t kMostSecretKeys = 32;
// Random nonces are safe for 2^32 values under one key, which no cluster publishes.
constexpr size_t kNonceBytes = 12;
constexpr size_t kCipherPrefixBytes = storage::kSecretKeyIdBytes + kNonceBytes;
constexpr size_t kGcmTagBytes = 16;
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

using GcmContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

// Encrypts or decrypts `text` in place. The caller handles the tag.
GcmContext RunGcm(const Secret& key, std::string_view prefix, std::string_view name_space,
                  const std::string& item_key, bool encrypts, std::string* text) {
  std::string bound(name_space);
  bound.append(1, '\0').append(item_key);
  GcmContext gcm(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  int length = 0;
  CAIRN_CHECK(gcm != nullptr &&
              EVP_CipherInit_ex(gcm.get(), EVP_aes_256_gcm(), nullptr, CipherInput(key.Reveal()),
                                CipherInput(prefix.substr(storage::kSecretKeyIdBytes)),
                                encrypts ? 1 : 0) == 1 &&
              EVP_CipherUpdate(gcm.get(), nullptr, &length, CipherInput(bound),
                               static_cast<int>(bound.size())) == 1 &&
              EVP_CipherUpdate(gcm.get(), CipherOutput(*text), &length, CipherInput(*text),
                               static_cast<int>(text->size())) == 1);
  return gcm;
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

void SecretKeys::Encrypt(std::string_view name_space, v1::ConfigItem* item) const {
  EncryptWith(Secret::RandomBytes(kNonceBytes).Reveal(), name_space, item);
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
  EncryptWith(KeyedDigest(keys_.front().bytes.Reveal(), input).substr(0, kNonceBytes), name_space, item);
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
  const GcmContext gcm = RunGcm(key.bytes, prefix, name_space, item->key(), /*encrypts=*/true, &text);
  std::string tag(kGcmTagBytes, '\0');
  int length = 0;
  CAIRN_CHECK(EVP_CipherFinal_ex(gcm.get(), CipherOutput(tag), &length) == 1 &&
              EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_GET_TAG, kGcmTagBytes, tag.data()) == 1);
  item->clear_value();
  item->set_ciphertext(absl::StrCat(prefix, text, tag));
}

absl::StatusOr<std::string> SecretKeys::Decrypt(const std::string& name_space,
                                                const v1::ConfigItem& item) const {
  const Key* key = Find(storage::SecretKeyIdOf(item));
  if (key == nullptr) return absl::UnavailableError(MissingKeyText(name_space, item));
  const std::string_view stored = item.ciphertext();
  if (stored.size() > kCipherPrefixBytes + kGcmTagBytes) {
    std::string text(stored.substr(kCipherPrefixBytes, stored.size() - kCipherPrefixBytes - kGcmTagBytes));
    std::string tag(stored.substr(stored.size() - kGcmTagBytes));
    const GcmContext gcm = RunGcm(key->bytes, stored, name_space, item.key(), /*encrypts=*/false, &text);
    int length = 0;
    if (EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_SET_TAG, kGcmTagBytes, tag.data()) == 1 &&
        EVP_CipherFinal_ex(gcm.get(), CipherOutput(tag), &length) == 1) {
      return text.substr(0, text.rfind(kPaddingMark));
    }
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
