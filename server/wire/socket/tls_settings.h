// How a member uses TLS towards clients, or towards other members.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_SERVER_WIRE_SOCKET_TLS_SETTINGS_H_
#define CAIRN_SERVER_WIRE_SOCKET_TLS_SETTINGS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace cairn::wire {

enum class TlsVersion : uint8_t { kTls12, kTls13 };

struct TlsSettings {
  std::string cert_file;
  std::string key_file;
  // What the member shows when it connects. Empty: the pair above.
  std::string client_cert_file;
  std::string client_key_file;
  std::string trusted_ca_file;  // Empty: the system's authorities count.
  std::string crl_file;

  bool client_cert_auth = false;      // A certificate's common name is a login.
  bool client_cert_optional = false;  // A client without a certificate may connect, and must then log in.
  // If a list is not empty, a client's certificate must match one of its entries.
  std::vector<std::string> allowed_common_names;
  std::vector<std::string> allowed_hosts;

  TlsVersion min_version = TlsVersion::kTls12;
  TlsVersion max_version = TlsVersion::kTls13;
  std::string cipher_list;  // of TLS 1.2, in OpenSSL's syntax; empty: OpenSSL's default

  // Above zero: the member writes and renews cert_file and key_file itself, and trusts any member that it
  // calls.
  absl::Duration self_signed_validity;
  std::vector<std::string> self_signed_hosts;

  // The hosts of the member's https peer URLs. Its certificates should name one of them.
  std::vector<std::string> own_hosts;
  bool checks_hosts_of_callers = false;  // The certificate with which a member calls must name its host too.

  bool connects = false;  // The member also opens connections with these settings.
  bool offers_http2 = true;
  bool others_need_login = false;  // See Origin::needs_login.
  size_t max_handshakes = 0;       // of clients, at one time; 0: the default

  bool is_set() const { return !cert_file.empty(); }
  bool is_self_signed() const { return self_signed_validity > absl::ZeroDuration(); }
  bool asks_for_certificates() const { return client_cert_auth || !trusted_ca_file.empty(); }
  // True if only clients that the operator has chosen have a certificate. The system's authorities sign for
  // anybody.
  bool knows_its_clients() const {
    return !trusted_ca_file.empty() ||
           (client_cert_auth && !(allowed_common_names.empty() && allowed_hosts.empty()));
  }
};

// Translates Go's names of cipher suites. The result leaves out those of TLS 1.3, which are always allowed.
absl::StatusOr<std::string> CipherListOf(const std::vector<std::string>& names);

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_TLS_SETTINGS_H_
