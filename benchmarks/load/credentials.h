// What a connection shows to a member: a TLS context and a session token. Both are optional.
//
// Thread safety: a value type. Copies share the TLS context.
#ifndef CAIRN_BENCHMARKS_LOAD_CREDENTIALS_H_
#define CAIRN_BENCHMARKS_LOAD_CREDENTIALS_H_

#include <openssl/types.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace cairn::load {

struct Credentials {
  std::shared_ptr<SSL_CTX> tls;  // null for plain TCP
  std::string token;
};

// The arguments are PEM files. `cert` and `key` are empty for a client without a certificate.
absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeTlsContext(const std::string& cacert, const std::string& cert,
                                                        const std::string& key);

}  // namespace cairn::load

#endif  // CAIRN_BENCHMARKS_LOAD_CREDENTIALS_H_
