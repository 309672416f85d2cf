// A member's check of its own certificates: why others would refuse them, and when they end.
//
// The member assumes that the other members have its own peer settings. It does not know what clients trust,
// so it checks only the dates and the usage of the certificate for clients.
//
// Thread safety: constant after construction. The constructor checks signatures, so a worker calls it.
#ifndef CAIRN_SERVER_WIRE_SOCKET_SELF_CHECK_H_
#define CAIRN_SERVER_WIRE_SOCKET_SELF_CHECK_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/crypto/trust.h"
#include "server/wire/socket/tls_context.h"

namespace cairn::wire {

class SelfCheck {
 public:
  SelfCheck() = default;
  explicit SelfCheck(const TlsContext& context);

  // Names the first mistake and its remedy. Empty if there is none.
  std::string Problem(absl::Time now) const;

  // Returns why these files must stay in force instead of the new ones, or an empty string. A mistake that
  // both have is no reason, because the cluster may work despite it. Expired or revoked files never stay.
  std::string WhyKeep(const TlsContext& new_context, const SelfCheck& of_new, absl::Time now) const;

  // The earliest end among the certificates and the authorities that they depend on.
  absl::Time expiry() const { return expiry_; }
  // The subject of the authority that ends then. Empty if one of the member's certificates does.
  const std::string& expiring_authority() const { return expiring_authority_; }

 private:
  struct Mistake {
    CertificateUse use;
    int error;  // an X509_V_ERR_ code
    std::string text;
    absl::Time ends;  // Time cures a certificate that is not yet valid.
  };

  void NotePath(const TlsContext& context, const OwnChain& own);
  void CheckForClients(const TlsContext& context, const OwnChain& own);
  void CheckForMembers(const TlsContext& context, const OwnChain& own);
  void Add(const TlsContext& context, const OwnChain& own, int error, X509* culprit);

  std::vector<Mistake> mistakes_;
  Certificates relied_on_;
  absl::Time expiry_ = absl::InfiniteFuture();
  // Like expiry_, but without a root that clients may have renewed.
  absl::Time usable_until_ = absl::InfiniteFuture();
  std::string expiring_authority_;
};

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_SELF_CHECK_H_
