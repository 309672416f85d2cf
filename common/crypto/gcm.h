// AES-256-GCM. A key has 32 bytes. A nonce must never repeat under one key.
//
// Thread safety: pure functions.

#ifndef CAIRN_COMMON_CRYPTO_GCM_H_
#define CAIRN_COMMON_CRYPTO_GCM_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace cairn {

inline constexpr size_t kGcmNonceBytes = 12;
inline constexpr size_t kGcmTagBytes = 16;

// Returns the ciphertext, followed by the tag. The tag also covers `bound`, which is not part of the result.
std::string GcmEncrypt(std::string_view key, std::string_view nonce, std::string_view bound,
                       std::string_view text);

// Returns nullopt unless GcmEncrypt made `sealed` with the same key, nonce and `bound`.
std::optional<std::string> GcmDecrypt(std::string_view key, std::string_view nonce, std::string_view bound,
                                      std::string_view sealed);

}  // namespace cairn

#endif  // CAIRN_COMMON_CRYPTO_GCM_H_
