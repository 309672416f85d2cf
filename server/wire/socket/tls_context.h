// One consistent reading of the certificate, the key, the authorities and the revocation lists.
//
// Thread safety: constant after Load(), so any thread may use it.
#ifndef CAIRN_SERVER_WIRE_SOCKET_TLS_CONTEXT_H_
#define CAIRN_SERVER_WIRE_SOCKET_TLS_CONTEXT_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/crypto/trust.h"
#include "common/crypto/x509.h"
#include "server/wire/socket/tls_settings.h"

namespace cairn::wire {

using SslPtr = OpenSslPtr<SSL, SSL_free>;

// What the other side of a connection has shown.
struct ShownChain {
  std::vector<CertificatePtr> certificates;  // The first one is the other side's own.
  bool of_server = false;
};

ShownChain ChainOf(SSL* ssl);

// What the member shows in one role.
struct OwnChain {
  std::string file;
  Certificates certificates;
  std::shared_ptr<EVP_PKEY> key;
  CertificateUse use;
};

class TlsContext {
 public:
  // Blocks. Fails unless all files are whole, the key fits and the certificate has not expired.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> Load(const TlsSettings& settings);

  // Returns a copy that also has the revocation lists of `newer`, or null if `newer` has no further list.
  std::shared_ptr<const TlsContext> WithListsOf(const TlsContext& newer) const;

  // The context must outlive the handshakes of these objects.
  SslPtr NewServer(int fd) const;
  SslPtr NewClient(int fd, const std::string& host) const;

  // Returns why a handshake would refuse the chain now, or an empty string. Takes about 0.1 ms.
  std::string WhyRefused(const ShownChain& chain) const;

  // Applies the rules of a handshake, except for the host that a caller expects.
  ChainVerdict Judge(const Certificates& shown, CertificateUse use) const;
  bool IsRevoked(X509* certificate) const;

  const TlsSettings& settings() const { return settings_; }
  const std::vector<OwnChain>& own_chains() const { return own_chains_; }
  X509_STORE* authorities() const { return authorities_.get(); }
  // The latest expiry among the trusted authorities. Infinite for the system's authorities.
  absl::Time authority_expiry() const { return authority_expiry_; }
  // True if a revocation list is past its next update. Such a list still counts.
  bool HasOutdatedList() const;

 private:
  using ContextPtr = OpenSslPtr<SSL_CTX, SSL_CTX_free>;

  explicit TlsContext(const TlsSettings& settings) : settings_(settings) {}

  absl::Status LoadTrust();
  absl::Status LoadOwn(const std::string& cert_file, const std::string& key_file, CertificateUse use);
  absl::Status MakeContexts();
  absl::StatusOr<ContextPtr> MakeContext(const OwnChain& own, bool verifies, bool is_server);
  void NameAuthorities(SSL_CTX* context) const;
  bool Verify(X509_STORE_CTX* verification) const;
  ChainVerdict ApplyLists(ChainVerdict verdict) const;
  bool IsAllowed(X509* certificate) const;

  const TlsSettings settings_;
  Certificates of_ca_file_;
  std::shared_ptr<X509_STORE> authorities_;
  std::vector<std::shared_ptr<X509_CRL>> revocation_lists_;
  ContextPtr server_;
  ContextPtr client_;
  std::vector<OwnChain> own_chains_;
  absl::Time authority_expiry_ = absl::InfiniteFuture();
};

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_TLS_CONTEXT_H_
