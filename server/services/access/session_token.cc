#include "server/services/access/session_token.h"

#include <openssl/sha.h>

#include <charconv>

#include "server/services/access/presented_login.h"

namespace cairn::server {

Secret NewTokenSecret() { return Secret::RandomLettersAndDigits(22); }

Secret CompleteToken(const Secret& secret, std::string_view index) {
  std::string token;
  token.reserve(secret.Reveal().size() + 1 + index.size());
  token.append(secret.Reveal()).append(".").append(index);
  return Secret::Take(&token);
}

std::string DigestOfToken(std::string_view token) {
  token = WithoutBearer(token);
  token = token.substr(0, token.find('.'));
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

uint64_t IndexOfToken(std::string_view token) {
  const size_t dot = token.find('.');
  uint64_t index = 0;
  if (dot != std::string_view::npos)
    std::from_chars(token.data() + dot + 1, token.data() + token.size(), index);
  return index;
}

}  // namespace cairn::server
