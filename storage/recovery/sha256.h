// The SHA-256 that ends a backup of cairn and a snapshot of etcd.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_RECOVERY_SHA256_H_
#define CAIRN_STORAGE_RECOVERY_SHA256_H_

#include <openssl/evp.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/check.h"

namespace cairn::storage {

inline constexpr size_t kSha256Bytes = 32;
// etcd's tools see a checksum in a file whose length is 32 more than a multiple of this number.
inline constexpr uint64_t kSha256Alignment = 512;

class Sha256 {
 public:
  Sha256() : context_(EVP_MD_CTX_new()) {
    CAIRN_CHECK(EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1) << "no SHA-256 in OpenSSL";
  }
  void Add(std::string_view bytes) { EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()); }
  std::string Finish() {
    std::string digest(kSha256Bytes, '\0');
    EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
    return digest;
  }

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  };
  const std::unique_ptr<EVP_MD_CTX, Free> context_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_SHA256_H_
