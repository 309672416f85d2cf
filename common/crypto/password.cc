#include "common/crypto/password.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <memory>

#include "common/check.h"

namespace cairn {
namespace {

constexpr size_t kBcryptHashBytes = 60;

// Returns an empty string if `setting` is invalid.
std::string Bcrypt(const Secret& password, const std::string& setting) {
  const auto data = std::make_unique<crypt_data>();
  std::ranges::copy(password.Reveal(), data->input);
  const char* hash = crypt_rn(data->input, setting.c_str(), data.get(), sizeof(crypt_data));
  std::string result = hash == nullptr ? "" : hash;
  OPENSSL_cleanse(data.get(), sizeof(crypt_data));
  return result;
}

}  // namespace

bool IsUsablePassword(const Secret& password) {
  return password.Reveal().size() <= kMaxPasswordBytes &&
         password.Reveal().find('\0') == std::string_view::npos;
}

bool IsBcryptHash(std::string_view hash) {
  return hash.size() == kBcryptHashBytes &&
         (hash.starts_with("$2a$") || hash.starts_with("$2b$") || hash.starts_with("$2y$"));
}

std::string HashPassword(const Secret& password, int cost) {
  CAIRN_CHECK(IsUsablePassword(password));
  const Secret salt = Secret::RandomBytes(16);
  char setting[CRYPT_GENSALT_OUTPUT_SIZE];
  CAIRN_CHECK(crypt_gensalt_rn("$2b$", cost, salt.Reveal().data(), static_cast<int>(salt.Reveal().size()),
                               setting, sizeof setting) != nullptr)
      << "libxcrypt has no bcrypt of cost " << cost;
  return Bcrypt(password, setting);
}

bool PasswordMatches(const Secret& password, std::string_view hash) {
  if (!IsUsablePassword(password) || !IsBcryptHash(hash)) return false;
  // etcd writes "$2a$" and computes "$2b$". libxcrypt's "$2a$" differs for some bytes above 127.
  const std::string expected = "$2b$" + std::string(hash.substr(4));
  const std::string actual = Bcrypt(password, expected);
  return actual.size() == expected.size() &&
         CRYPTO_memcmp(actual.data(), expected.data(), actual.size()) == 0;
}

}  // namespace cairn
