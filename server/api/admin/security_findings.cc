#include "server/api/admin/security_findings.h"

#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kWarnBeforeExpiry = absl::Hours(30 * 24);

v1::Finding SecurityFinding(v1::Finding::Severity severity, const char* check, uint64_t member,
                            const std::string& text, const std::string& next_step = "") {
  v1::Finding finding;
  finding.set_severity(severity);
  finding.set_check(check);
  finding.set_member_id(member);
  finding.set_text(text);
  finding.set_next_step(next_step);
  return finding;
}

std::string DescribeExpiry(absl::Time expiry, absl::Time now) {
  return (expiry < now ? " expired on " : " expires on ") +
         absl::FormatTime("%F", expiry, absl::UTCTimeZone());
}

void JudgeTlsExpiry(uint64_t member, const char* side, const wire::TlsStatus& tls, absl::Time now,
                    std::vector<v1::Finding>* all) {
  const auto add = [&](v1::Finding::Severity severity, const std::string& text,
                       const std::string& next_step) {
    all->push_back(SecurityFinding(severity, "certificate", member,
                                   absl::StrCat("the ", side, " port's ", text), next_step));
  };
  const auto judge_expiry = [&](const std::string& what, absl::Time expiry, const char* next_step) {
    const std::string text = what + DescribeExpiry(expiry, now);
    if (expiry < now) return add(v1::Finding::CRITICAL, text, next_step);
    const bool is_soon = expiry < now + kWarnBeforeExpiry;
    add(is_soon ? v1::Finding::WARNING : v1::Finding::OK, text, is_soon ? next_step : "");
  };
  if (tls.expiring_authority.empty()) {
    judge_expiry("certificate", tls.certificate_expiry,
                 "issue a new certificate and replace the files; no restart is needed");
  } else {
    judge_expiry(absl::StrCat("certificate depends on the authority \"", tls.expiring_authority, "\", which"),
                 tls.certificate_expiry,
                 "renew that authority, or get a certificate from its successor; no restart is needed");
  }
  const bool is_reported = !tls.expiring_authority.empty() && tls.authority_expiry == tls.certificate_expiry;
  if (tls.authority_expiry < now + kWarnBeforeExpiry && !is_reported) {
    judge_expiry("certificate authority", tls.authority_expiry,
                 "replace the authority as docs/operation/certificates.md describes");
  }
  for (const wire::SeenCertificate& seen : tls.seen) {
    if (seen.expiry >= now + kWarnBeforeExpiry) break;
    // The name can be anything, and no client could parse an answer with bad UTF-8.
    const std::string name = IsUtf8(seen.name) ? seen.name : absl::CHexEscape(seen.name);
    all->push_back(SecurityFinding(v1::Finding::WARNING, "certificate", 0,
                                   absl::StrCat("the certificate of client \"", name, "\" at ", seen.address,
                                                DescribeExpiry(seen.expiry, now)),
                                   "issue a new certificate, and let the client connect with it"));
  }
}

void JudgeTlsFiles(uint64_t member, const char* side, const wire::TlsStatus& tls,
                   std::vector<v1::Finding>* all) {
  const auto add = [&](v1::Finding::Severity severity, const std::string& text,
                       const std::string& next_step) {
    all->push_back(SecurityFinding(severity, "certificate", member,
                                   absl::StrCat("the ", side, " port's ", text), next_step));
  };
  if (!tls.certificate_problem.empty()) {
    add(v1::Finding::WARNING, "certificate may be refused: " + tls.certificate_problem,
        "correct the files; no restart is needed");
  }
  if (!tls.reload_problem.empty()) {
    add(v1::Finding::WARNING, "new TLS files are not in use: " + tls.reload_problem,
        "correct the files before the member restarts");
  }
  if (tls.has_outdated_list)
    add(v1::Finding::WARNING, "revocation list is past its next update",
        "get a current list from the authority");
}

}  // namespace

std::vector<v1::Finding> JudgeExpiries(uint64_t member, const SecurityState& state) {
  std::vector<v1::Finding> all;
  if (state.client_tls.has_value()) JudgeTlsExpiry(member, "client", *state.client_tls, state.now, &all);
  if (state.peer_tls.has_value()) JudgeTlsExpiry(member, "peer", *state.peer_tls, state.now, &all);
  for (const EndingToken& token : state.ending_tokens) {
    all.push_back(SecurityFinding(
        v1::Finding::WARNING, "token", 0,
        absl::StrCat("token ", token.id, " of user ", token.user, DescribeExpiry(token.expiry, state.now)),
        "give its program a new one from cairn user token add, and then remove this one"));
  }
  return all;
}

std::vector<v1::Finding> JudgeSecurity(uint64_t member, const SecurityState& state) {
  std::vector<v1::Finding> all = JudgeExpiries(member, state);
  if (state.client_tls.has_value()) JudgeTlsFiles(member, "client", *state.client_tls, &all);
  if (state.peer_tls.has_value()) JudgeTlsFiles(member, "peer", *state.peer_tls, &all);
  for (const auto& [name, reason] : state.issuer_errors) {
    all.push_back(SecurityFinding(
        v1::Finding::WARNING, "issuer", member,
        absl::StrCat("the keys of issuer ", name, " cannot be fetched, or its sign-on fails: ", reason),
        "tokens of its known keys still log in; mend the issuer or the network, or "
        "use cairn issuer add --replace"));
  }
  if (!state.auth_enabled) return all;
  all.push_back(
      state.is_open
          ? SecurityFinding(v1::Finding::WARNING, "access", 0,
                            "authentication is on, but callers without a login may still do everything",
                            "give the callers of cairn auth callers a login, then run cairn auth close")
          : SecurityFinding(v1::Finding::OK, "access", 0, "authentication is on"));
  if (state.peer_port_lacks_certificates) {
    all.push_back(
        SecurityFinding(v1::Finding::WARNING, "access", member,
                        "a peer port asks for no certificate, so whoever reaches it can act as root",
                        "use https peer URLs with --peer-trusted-ca-file"));
  } else if (state.clients_can_pose_as_members) {
    all.push_back(SecurityFinding(
        v1::Finding::WARNING, "access", member,
        "the peer port accepts the certificates of clients, so a client that reaches it can act as root",
        "give members an authority of their own, or set --peer-cert-allowed-cn"));
  }
  return all;
}

}  // namespace cairn::server
