// The TLS settings of a ClientConnection.
#ifndef CAIRN_COMMON_HTTP_CLIENT_TLS_H_
#define CAIRN_COMMON_HTTP_CLIENT_TLS_H_

#include <string>

#include "absl/status/statusor.h"
#include "boost/asio/ssl/context.hpp"

namespace cairn {

// Without `ca_pem`, it trusts the system's authorities. They take megabytes, so keep the result.
boost::asio::ssl::context ClientTls(bool verifies, const std::string& ca_pem = "");
// It verifies, and shows the certificate unless that is empty. INVALID_ARGUMENT if it does not fit the key.
absl::StatusOr<boost::asio::ssl::context> ClientTlsWithCertificate(const std::string& ca_pem,
                                                                   const std::string& cert_pem,
                                                                   const std::string& key_pem);

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_CLIENT_TLS_H_
