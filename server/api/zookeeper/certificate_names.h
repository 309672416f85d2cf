// The ids that a certificate has in ACLs of the scheme `x509`.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_CERTIFICATE_NAMES_H_
#define CAIRN_SERVER_API_ZOOKEEPER_CERTIFICATE_NAMES_H_

#include <openssl/x509.h>

#include <string>
#include <vector>

namespace cairn::zookeeper {

// Returns the subject as ZooKeeper writes it, and then as OpenSSL writes it if that differs. Both follow
// RFC 2253, and stored ACLs contain both. `certificate` may be null.
std::vector<std::string> CertificateNames(const X509* certificate);

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_CERTIFICATE_NAMES_H_
