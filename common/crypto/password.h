// Password hashes with bcrypt. A hash takes tens of milliseconds, so the core loop must never make one.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_CRYPTO_PASSWORD_H_
#define CAIRN_COMMON_CRYPTO_PASSWORD_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "common/crypto/secret.h"

namespace cairn {

inline constexpr size_t kMaxPasswordBytes = 72;
inline constexpr int kDefaultBcryptCost = 10;
inline constexpr int kMinBcryptCost = 4;
inline constexpr int kMaxBcryptCost = 31;

// The name of the file in a data directory through which `cairn auth reset-root` hands a hash to the member.
inline constexpr std::string_view kResetRootFile = "reset-root";

// False if bcrypt would ignore a part of the password: it is too long, or has a NUL byte.
bool IsUsablePassword(const Secret& password);
bool IsBcryptHash(std::string_view hash);

// The password must be usable.
std::string HashPassword(const Secret& password, int cost);
bool PasswordMatches(const Secret& password, std::string_view hash);

}  // namespace cairn

#endif  // CAIRN_COMMON_CRYPTO_PASSWORD_H_
