// Makes certificates with P-256 keys, and revocation lists.
//
// Thread safety: free functions. They block.
// Survives a crash: each file is replaced whole.
#ifndef CAIRN_COMMON_CRYPTO_CERTIFICATE_AUTHORITY_H_
#define CAIRN_COMMON_CRYPTO_CERTIFICATE_AUTHORITY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace cairn {

struct KeyPairFiles {
  std::string certificate;
  std::string key;  // Only the owner may read this file.
};

struct CertificateRequest {
  enum class Use : uint8_t { kAuthority, kServer, kClient, kServerAndClient };

  Use use;
  std::string common_name;
  std::vector<std::string> hosts;  // names and IP addresses
  absl::Duration validity;
};

// Without an issuer, the certificate signs itself. A certificate never outlasts its issuer.
absl::Status IssueCertificate(const CertificateRequest& request, const KeyPairFiles* issuer,
                              const KeyPairFiles& out);

// Signs the list at `list_path` again, with `certificate_path` added. An empty `certificate_path` starts a
// new list. NOT_FOUND: another authority has issued the certificate.
absl::Status RevokeCertificate(const KeyPairFiles& issuer, const std::string& certificate_path,
                               const std::string& list_path);

}  // namespace cairn

#endif  // CAIRN_COMMON_CRYPTO_CERTIFICATE_AUTHORITY_H_
