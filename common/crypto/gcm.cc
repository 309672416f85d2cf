#include "common/crypto/gcm.h"

#include <openssl/evp.h>

#include <memory>

#include "common/check.h"

namespace cairn {
namespace {

constexpr size_t kGcmKeyBytes = 32;

using GcmContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* GcmInput(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* GcmOutput(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

// Encrypts or decrypts `text` in place. The caller handles the tag.
GcmContext RunGcm(std::string_view key, std::string_view nonce, std::string_view bound, bool encrypts,
                  std::string& text) {
  CAIRN_CHECK(key.size() == kGcmKeyBytes && nonce.size() == kGcmNonceBytes);
  GcmContext gcm(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  int length = 0;
  CAIRN_CHECK(
      gcm != nullptr &&
      EVP_CipherInit_ex(gcm.get(), EVP_aes_256_gcm(), nullptr, GcmInput(key), GcmInput(nonce),
                        encrypts ? 1 : 0) == 1 &&
      EVP_CipherUpdate(gcm.get(), nullptr, &length, GcmInput(bound), static_cast<int>(bound.size())) == 1 &&
      EVP_CipherUpdate(gcm.get(), GcmOutput(text), &length, GcmInput(text), static_cast<int>(text.size())) ==
          1);
  return gcm;
}

}  // namespace

std::string GcmEncrypt(std::string_view key, std::string_view nonce, std::string_view bound,
                       std::string_view text) {
  std::string sealed;
  sealed.reserve(text.size() + kGcmTagBytes);
  sealed = text;
  const GcmContext gcm = RunGcm(key, nonce, bound, /*encrypts=*/true, sealed);
  sealed.resize(text.size() + kGcmTagBytes);
  unsigned char* const tag = GcmOutput(sealed) + text.size();
  int length = 0;
  CAIRN_CHECK(EVP_CipherFinal_ex(gcm.get(), tag, &length) == 1 &&
              EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_GET_TAG, kGcmTagBytes, tag) == 1);
  return sealed;
}

std::optional<std::string> GcmDecrypt(std::string_view key, std::string_view nonce, std::string_view bound,
                                      std::string_view sealed) {
  if (sealed.size() < kGcmTagBytes) return std::nullopt;
  std::string text(sealed.substr(0, sealed.size() - kGcmTagBytes));
  std::string tag(sealed.substr(text.size()));
  const GcmContext gcm = RunGcm(key, nonce, bound, /*encrypts=*/false, text);
  int length = 0;
  if (EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_SET_TAG, kGcmTagBytes, tag.data()) != 1 ||
      EVP_CipherFinal_ex(gcm.get(), GcmOutput(tag), &length) != 1) {
    return std::nullopt;
  }
  return text;
}

}  // namespace cairn
