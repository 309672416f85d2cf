#include "server/wire/socket/tls_settings.h"

#include <openssl/ssl.h>

#include <string_view>

#include "absl/strings/str_cat.h"

namespace cairn::wire {

absl::StatusOr<std::string> CipherListOf(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) {
    // Two of Go's names lack their ending.
    const std::string standard = name.ends_with("CHACHA20_POLY1305") ? name + "_SHA256" : name;
    const std::string known = OPENSSL_cipher_name(standard.c_str());
    if (known == "(NONE)") {
      return absl::InvalidArgumentError(
          absl::StrCat("OpenSSL has no cipher suite \"", name,
                       "\": use names like TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"));
    }
    if (known != standard) absl::StrAppend(&list, list.empty() ? "" : ":", known);
  }
  return list;
}

}  // namespace cairn::wire
