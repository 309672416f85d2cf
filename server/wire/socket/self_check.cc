#include "server/wire/socket/self_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace cairn::wire {
namespace {

absl::Time EndOfPath(const Certificates& path) {
  absl::Time end = absl::InfiniteFuture();
  for (const CertificatePtr& one : path) end = std::min(end, ExpiryOf(one.get()));
  return end;
}

std::string DescribeMissingAuthority(const TlsContext& context, const OwnChain& own) {
  const std::string& ca_file = context.settings().trusted_ca_file;
  const Certificates path = PathWithin(own.certificates);
  const X509_NAME* issuer = X509_get_issuer_name(path.back().get());
  const std::string start =
      absl::StrCat(own.file, " depends on the authority \"", DescribeName(issuer), "\"");
  if (path.size() == 1 && IsSelfSigned(path.front().get())) {
    return absl::StrCat(
        own.file,
        " is self-signed, and --peer-trusted-ca-file does not hold it: let the members' authority issue it");
  }
  Certificates top;
  top.push_back(ShareCertificate(path.back().get()));
  if (!SignedPaths(context.authorities(), top).empty()) {
    return absl::StrCat(
        own.file,
        " depends on a certificate that may not sign others: use authorities with CA:TRUE and keyCertSign");
  }
  if (ca_file.empty()) {
    return absl::StrCat(start,
                        ", which the system does not trust: set --peer-trusted-ca-file, or append a missing "
                        "intermediate CA to the certificate's file");
  }
  if (!TrustedWithName(context.authorities(), issuer).empty()) {
    return absl::StrCat(start, ", but the authority of that name in ", ca_file,
                        " has another key: add the right authority to that file on all members");
  }
  if (IsSelfSigned(path.back().get()))
    return absl::StrCat(start, ", which is not in ", ca_file, ": add it to that file on all members");
  return absl::StrCat(start, ", which is neither in that file nor in ", ca_file,
                      ": append an intermediate CA to the certificate's file, or add a root CA to the CA "
                      "file of all members");
}

std::string DescribeMistake(const TlsContext& context, const OwnChain& own, int error, X509* culprit) {
  const TlsSettings& settings = context.settings();
  const std::string who = X509_cmp(culprit, own.certificates.front().get()) == 0
                              ? own.file
                              : absl::StrCat("the authority \"", DescribeName(X509_get_subject_name(culprit)),
                                             "\" of ", own.file);
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
      return DescribeMissingAuthority(context, own);
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return absl::StrCat(who, " is not valid before ",
                          absl::FormatTime("%F %T UTC", StartOf(culprit), absl::UTCTimeZone()),
                          ": wait, or correct the clock of this machine or of the issuer");
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return absl::StrCat(who, " expired on ", absl::FormatTime("%F", ExpiryOf(culprit), absl::UTCTimeZone()),
                          ": renew it");
    case X509_V_ERR_INVALID_PURPOSE:
      return absl::StrCat(who,
                          own.use == CertificateUse::kServer
                              ? " does not allow serverAuth, which a member needs to accept connections"
                              : " does not allow clientAuth, which a member needs to call other members",
                          ": issue it with that extended key usage");
    case X509_V_ERR_CERT_REVOKED:
      return absl::StrCat(who, " is revoked in ", settings.crl_file, ": issue a new certificate");
    case X509_V_ERR_CERT_REJECTED:
      return absl::StrCat(who, " has none of the names in --peer-cert-allowed-",
                          settings.allowed_common_names.empty() ? "hostname" : "cn",
                          ": issue it with one of them");
    case X509_V_ERR_HOSTNAME_MISMATCH:
      return absl::StrCat(who, " does not name ", absl::StrJoin(settings.own_hosts, " or "),
                          ", the host of --initial-advertise-peer-urls: issue it with that alternative name");
    case X509_V_ERR_INVALID_CA:
      return absl::StrCat(who, " may not sign certificates: use an authority with CA:TRUE and keyCertSign");
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
      return absl::StrCat(who, " has a weak key: issue it with a new key; RSA keys need 2048 bits");
    case X509_V_ERR_CA_MD_TOO_WEAK:
      return absl::StrCat(who, " is signed with a weak hash such as SHA-1: issue it with SHA-256");
    default:
      return absl::StrCat(who, " fails a check (", X509_verify_cert_error_string(error),
                          "): issue a new certificate");
  }
}

}  // namespace

SelfCheck::SelfCheck(const TlsContext& context) {
  const TlsSettings& settings = context.settings();
  for (const OwnChain& own : context.own_chains()) {
    NotePath(context, own);
    const bool is_shown = own.use == CertificateUse::kServer || settings.asks_for_certificates();
    if (settings.is_self_signed() || !is_shown) continue;
    settings.connects ? CheckForMembers(context, own) : CheckForClients(context, own);
  }
  if (settings.connects) usable_until_ = expiry_;
}

// The CA file can hold an authority twice, with an old and a new date. The path that lives longest counts.
void SelfCheck::NotePath(const TlsContext& context, const OwnChain& own) {
  std::vector<Certificates> paths = SignedPaths(context.authorities(), own.certificates);
  Certificates path = paths.empty() ? PathWithin(own.certificates)
                                    : std::move(*std::ranges::max_element(paths, {}, EndOfPath));
  for (size_t i = 0; i < path.size(); ++i) {
    if (const absl::Time end = ExpiryOf(path[i].get()); end < expiry_) {
      expiry_ = end;
      expiring_authority_ = i == 0 ? "" : DescribeName(X509_get_subject_name(path[i].get()));
    }
    relied_on_.push_back(std::move(path[i]));
  }
}

void SelfCheck::CheckForClients(const TlsContext& context, const OwnChain& own) {
  Certificates path = PathWithin(own.certificates);
  // Clients use their own copy of the root, which may be newer.
  if (path.size() > 1 && IsSelfSigned(path.back().get())) path.pop_back();
  usable_until_ = EndOfPath(path);
  for (const CertificatePtr& one : path) Add(context, own, CheckDatesAndUse(one.get(), own.use), one.get());
}

void SelfCheck::CheckForMembers(const TlsContext& context, const OwnChain& own) {
  const TlsSettings& settings = context.settings();
  X509* const leaf = own.certificates.front().get();
  // The verdict has only one error, and an unknown authority would hide these two.
  Add(context, own, CheckDatesAndUse(leaf, own.use), leaf);
  const ChainVerdict verdict = context.Judge(own.certificates, own.use);
  Add(context, own, verdict.error, verdict.culprit.get());

  const bool needs_host =
      own.use == CertificateUse::kServer || (settings.checks_hosts_of_callers && NamesHosts(leaf));
  const auto fits = [leaf](const std::string& host) { return FitsHost(leaf, host); };
  if (needs_host && !settings.own_hosts.empty() && std::ranges::none_of(settings.own_hosts, fits))
    Add(context, own, X509_V_ERR_HOSTNAME_MISMATCH, leaf);
}

void SelfCheck::Add(const TlsContext& context, const OwnChain& own, int error, X509* culprit) {
  if (error == X509_V_OK) return;
  mistakes_.push_back({own.use, error, DescribeMistake(context, own, error, culprit),
                       error == X509_V_ERR_CERT_NOT_YET_VALID ? StartOf(culprit) : absl::InfiniteFuture()});
}

std::string SelfCheck::Problem(absl::Time now) const {
  const auto first = std::ranges::find_if(mistakes_, [now](const Mistake& one) { return now < one.ends; });
  return first == mistakes_.end() ? "" : first->text;
}

std::string SelfCheck::WhyKeep(const TlsContext& new_context, const SelfCheck& of_new, absl::Time now) const {
  const auto is_revoked = [&](const CertificatePtr& one) { return new_context.IsRevoked(one.get()); };
  if (usable_until_ < now || std::ranges::any_of(relied_on_, is_revoked)) return {};
  for (const Mistake& added : of_new.mistakes_) {
    const auto is_same = [&](const Mistake& old) {
      return old.use == added.use && old.error == added.error && now < old.ends;
    };
    if (std::ranges::none_of(mistakes_, is_same)) return added.text;
  }
  return {};
}

}  // namespace cairn::wire
