#include "client/gossip/seal.h"

#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "client/gossip/limits.h"
#include "common/check.h"
#include "common/crypto/gcm.h"
#include "common/key_lines.h"

namespace cairn::gossip {
namespace {

constexpr char kSealVersion = 1;
constexpr size_t kSaltBytes = 12;
constexpr size_t kCounterBytes = 6;
constexpr size_t kPrefixBytes = 1 + kSaltBytes + kCounterBytes;
static_assert(kPrefixBytes + kGcmTagBytes == kSealBytes);
// At the highest send rate, this is about two weeks under one subkey.
constexpr uint64_t kMostDatagramsPerSalt = uint64_t{1} << 32;
constexpr size_t kMostSenders = 4 * kMostAgents;

const unsigned char* Unsigned(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* Writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
int LengthOf(std::string_view text) { return static_cast<int>(text.size()); }

std::string RandomBytes(size_t count) {
  std::string bytes(count, '\0');
  CAIRN_CHECK(RAND_bytes(Writable(bytes), LengthOf(bytes)) == 1);
  return bytes;
}

Key SubkeyOf(const Key& key, std::string_view salt) {
  constexpr std::string_view kPurpose = "cairn gossip 1";
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> hkdf(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  Key subkey{};
  size_t length = subkey.size();
  CAIRN_CHECK(hkdf != nullptr && EVP_PKEY_derive_init(hkdf.get()) == 1 &&
              EVP_PKEY_CTX_set_hkdf_md(hkdf.get(), EVP_sha256()) == 1 &&
              EVP_PKEY_CTX_set1_hkdf_salt(hkdf.get(), Unsigned(salt), LengthOf(salt)) == 1 &&
              EVP_PKEY_CTX_set1_hkdf_key(hkdf.get(), key.data(), static_cast<int>(key.size())) == 1 &&
              EVP_PKEY_CTX_add1_hkdf_info(hkdf.get(), Unsigned(kPurpose), LengthOf(kPurpose)) == 1 &&
              EVP_PKEY_derive(hkdf.get(), subkey.data(), &length) == 1);
  return subkey;
}

std::string_view BytesOfKey(const Key& key) {
  return {reinterpret_cast<const char*>(key.data()), key.size()};
}

std::string NonceOf(std::string_view datagram) {
  return std::string(kGcmNonceBytes - kCounterBytes, '\0')
      .append(datagram.substr(1 + kSaltBytes, kCounterBytes));
}

// The prefix and the receiver's id are authenticated. So a datagram cannot be replayed to another agent.
std::string BoundBytesOf(std::string_view datagram, std::string_view receiver) {
  return std::string(datagram.substr(0, kPrefixBytes)).append(receiver);
}

bool Decrypt(const Key& subkey, std::string_view datagram, std::string_view receiver, std::string* message) {
  std::optional<std::string> text = GcmDecrypt(
      BytesOfKey(subkey), NonceOf(datagram), BoundBytesOf(datagram, receiver), datagram.substr(kPrefixBytes));
  if (!text) return false;
  *message = *std::move(text);
  return true;
}

}  // namespace

std::string GenerateKey() { return absl::Base64Escape(RandomBytes(Key().size())); }

absl::StatusOr<std::vector<Key>> ParseKeys(std::string_view text) {
  return ParseKeyLines(text, kMostKeys, "cairn gossip keygen");
}

std::string FingerprintOf(const Key& key) {
  // No datagram has a salt of this length, so none is sealed with this subkey.
  const Key derived = SubkeyOf(key, "fingerprint");
  return absl::BytesToHexString({reinterpret_cast<const char*>(derived.data()), 8});
}

Seal::Seal(std::string own_id, std::vector<Key> keys) : own_id_(std::move(own_id)) {
  SetKeys(std::move(keys));
}

void Seal::SetKeys(std::vector<Key> keys) {
  const bool same_first = !keys_.empty() && keys_.front() == keys.front();
  keys_ = std::move(keys);
  if (!same_first) ChooseSalt();
}

void Seal::ChooseSalt() {
  salt_ = RandomBytes(kSaltBytes);
  subkey_ = SubkeyOf(keys_.front(), salt_);
  counter_ = 0;
}

std::string Seal::Close(std::string_view message, std::string_view to) {
  if (++counter_ == kMostDatagramsPerSalt) ChooseSalt();
  std::string datagram = kSealVersion + salt_;
  for (size_t byte = kCounterBytes; byte-- > 0;)
    datagram.push_back(static_cast<char>(counter_ >> (8 * byte)));
  return datagram + GcmEncrypt(BytesOfKey(subkey_), NonceOf(datagram), BoundBytesOf(datagram, to), message);
}

Seal::Verdict Seal::Open(std::string_view datagram, std::string* message) {
  if (datagram.size() <= kSealBytes || datagram.size() > kDatagramBytes || datagram[0] != kSealVersion) {
    return Verdict::kUnreadable;
  }
  const auto known = by_salt_.find(datagram.substr(1, kSaltBytes));
  Sender* sender = nullptr;
  if (known == by_salt_.end()) {
    sender = OpenFromNewSender(datagram, message);
  } else if (std::ranges::find(keys_, known->second->key) != keys_.end() &&
             Decrypt(known->second->subkey, datagram, own_id_, message)) {
    sender = &*known->second;
  }
  if (sender == nullptr) return Verdict::kUnreadable;
  uint64_t counter = 0;
  for (const unsigned char byte : datagram.substr(1 + kSaltBytes, kCounterBytes))
    counter = counter << 8 | byte;
  if (!IsFresh(sender, counter)) return Verdict::kReplay;
  senders_.splice(senders_.begin(), senders_, by_salt_.at(sender->salt));
  return Verdict::kAccepted;
}

// Only a datagram that opens adds a sender, so strangers cannot fill the list.
Seal::Sender* Seal::OpenFromNewSender(std::string_view datagram, std::string* message) {
  const std::string salt(datagram.substr(1, kSaltBytes));
  for (const Key& key : keys_) {
    const Key subkey = SubkeyOf(key, salt);
    if (!Decrypt(subkey, datagram, own_id_, message)) continue;
    if (senders_.size() == kMostSenders) {
      by_salt_.erase(senders_.back().salt);
      senders_.pop_back();
    }
    senders_.push_front({salt, key, subkey, 0, {}});
    by_salt_.emplace(salt, senders_.begin());
    return &senders_.front();
  }
  return nullptr;
}

bool Seal::IsFresh(Sender* sender, uint64_t counter) {
  if (counter > sender->highest) {
    sender->seen <<= std::min<uint64_t>(counter - sender->highest, kWindow);
    sender->highest = counter;
  }
  const uint64_t age = sender->highest - counter;
  if (age >= kWindow || sender->seen[age]) return false;
  sender->seen.set(age);
  return true;
}

}  // namespace cairn::gossip
