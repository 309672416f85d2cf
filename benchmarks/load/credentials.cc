#include "benchmarks/load/credentials.h"

#include <openssl/ssl.h>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::load {

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeTlsContext(const std::string& cacert, const std::string& cert,
                                                        const std::string& key) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  CAIRN_CHECK(context != nullptr) << "out of memory";
  SSL_CTX* tls = context.get();
  if (SSL_CTX_load_verify_file(tls, cacert.c_str()) != 1)
    return absl::InvalidArgumentError(absl::StrCat("cannot read a CA certificate from ", cacert));
  if (!cert.empty() && (SSL_CTX_use_certificate_chain_file(tls, cert.c_str()) != 1 ||
                        SSL_CTX_use_PrivateKey_file(tls, key.c_str(), SSL_FILETYPE_PEM) != 1)) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot use the certificate ", cert, " with the key ", key));
  }
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, nullptr);
  // Without NO_AUTO_CHAIN, OpenSSL would send the CA's certificate along, which other clients do not.
  SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(tls, 1);
  // The cost of a handshake depends on the key exchange, and machines differ in the one that they prefer.
  CAIRN_CHECK(SSL_CTX_set1_groups_list(tls, "X25519") == 1) << "OpenSSL lacks X25519";
  constexpr unsigned char kProtocols[] = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(tls, kProtocols, sizeof(kProtocols));
  return context;
}

}  // namespace cairn::load
