#include "common/crypto/secret.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include "common/check.h"

namespace cairn {

Secret::~Secret() {
  if (!bytes_.empty()) OPENSSL_cleanse(bytes_.data(), bytes_.size());
}

Secret Secret::Take(std::string* text) {
  Secret secret(*text);
  OPENSSL_cleanse(text->data(), text->size());
  text->clear();
  return secret;
}

Secret Secret::RandomBytes(size_t count) {
  Secret secret;
  secret.bytes_.resize(count);
  CAIRN_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(secret.bytes_.data()), static_cast<int>(count)) ==
              1)
      << "the operating system gives no random bytes";
  return secret;
}

Secret Secret::RandomLettersAndDigits(size_t count) {
  constexpr std::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  Secret secret;
  secret.bytes_.reserve(count);
  while (secret.bytes_.size() < count) {
    const Secret random = RandomBytes(count - secret.bytes_.size());
    for (const char byte : random.bytes_) {
      // Skipping the two highest values keeps all characters equally likely.
      const size_t index = static_cast<unsigned char>(byte) % 64;
      if (index < kAlphabet.size()) secret.bytes_.push_back(kAlphabet[index]);
    }
  }
  return secret;
}

}  // namespace cairn
