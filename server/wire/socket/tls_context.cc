#include "server/wire/socket/tls_context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/crypto/system_authorities.h"
#include "common/held_directory.h"

namespace cairn::wire {
namespace {

int ProtocolOf(TlsVersion version) { return version == TlsVersion::kTls12 ? TLS1_2_VERSION : TLS1_3_VERSION; }

// A proxy that offers both protocols may carry gRPC calls, which need h2. Without a common protocol, the
// first decrypted bytes decide.
int ChooseProtocol(SSL* /*ssl*/, const unsigned char** out, unsigned char* out_size,
                   const unsigned char* offered, unsigned offered_size, void* /*argument*/) {
  static constexpr unsigned char kPreferred[] = "\x02h2\x08http/1.1";
  unsigned char* chosen = nullptr;
  if (offered_size == 0 || SSL_select_next_proto(&chosen, out_size, kPreferred, sizeof kPreferred - 1,
                                                 offered, offered_size) != OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_NOACK;
  }
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

absl::Status Unusable(const std::string& file) {
  const std::string reason = TakeOpenSslError();
  const bool is_weak = reason.ends_with("too small") || reason.ends_with("too weak");
  return absl::InvalidArgumentError(absl::StrCat(
      "cannot use ", file, ": ", reason, is_weak ? "; RSA keys need 2048 bits, and SHA-1 is refused" : ""));
}

}  // namespace

ShownChain ChainOf(SSL* ssl) {
  ShownChain chain{.certificates = {}, .of_server = SSL_is_server(ssl) == 0};
  X509* own = SSL_get0_peer_certificate(ssl);
  if (own == nullptr) return chain;
  chain.certificates.push_back(ShareCertificate(own));
  const STACK_OF(X509)* rest = SSL_get_peer_cert_chain(ssl);
  for (int i = 0; i < sk_X509_num(rest); ++i)
    chain.certificates.push_back(ShareCertificate(sk_X509_value(rest, i)));
  return chain;
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Load(const TlsSettings& settings) {
  std::shared_ptr<TlsContext> context(new TlsContext(settings));
  absl::Status status = context->LoadTrust();
  if (status.ok()) status = context->LoadOwn(settings.cert_file, settings.key_file, CertificateUse::kServer);
  if (status.ok() && settings.connects) {
    const bool has_own_pair = !settings.client_cert_file.empty();
    status = context->LoadOwn(has_own_pair ? settings.client_cert_file : settings.cert_file,
                              has_own_pair ? settings.client_key_file : settings.key_file,
                              CertificateUse::kClient);
  }
  if (status.ok()) status = context->MakeContexts();
  if (!status.ok()) return status;
  return context;
}

// The old lists stay, because the new file may lack those of an authority that this context still trusts.
std::shared_ptr<const TlsContext> TlsContext::WithListsOf(const TlsContext& newer) const {
  std::shared_ptr<TlsContext> copy(new TlsContext(settings_));
  copy->revocation_lists_ = revocation_lists_;
  for (const std::shared_ptr<X509_CRL>& list : newer.revocation_lists_) {
    const auto is_same = [&list](const std::shared_ptr<X509_CRL>& old) {
      return X509_CRL_match(old.get(), list.get()) == 0;
    };
    if (std::ranges::none_of(revocation_lists_, is_same)) copy->revocation_lists_.push_back(list);
  }
  if (copy->revocation_lists_.size() == revocation_lists_.size()) return nullptr;
  copy->of_ca_file_ = ShareCertificates(of_ca_file_);
  copy->authorities_ = authorities_;
  copy->authority_expiry_ = authority_expiry_;
  for (const OwnChain& own : own_chains_)
    copy->own_chains_.push_back({own.file, ShareCertificates(own.certificates), own.key, own.use});
  return copy->MakeContexts().ok() ? copy : nullptr;
}

absl::Status TlsContext::LoadTrust() {
  if (!settings_.trusted_ca_file.empty()) {
    absl::StatusOr<Certificates> all = ReadCertificates(settings_.trusted_ca_file);
    if (!all.ok()) return all.status();
    of_ca_file_ = *std::move(all);
    authority_expiry_ = absl::InfinitePast();
    for (const CertificatePtr& one : of_ca_file_)
      authority_expiry_ = std::max(authority_expiry_, ExpiryOf(one.get()));
  }
  authorities_ = MakeTrustStore(of_ca_file_);
  if (of_ca_file_.empty() &&
      (settings_.client_cert_auth || (settings_.connects && !settings_.is_self_signed())))
    TrustSystemAuthorities(authorities_.get());
  if (settings_.crl_file.empty()) return absl::OkStatus();
  absl::StatusOr<std::vector<RevocationListPtr>> lists = ReadRevocationLists(settings_.crl_file);
  if (!lists.ok()) return lists.status();
  for (RevocationListPtr& list : *lists) revocation_lists_.emplace_back(std::move(list));
  return absl::OkStatus();
}

absl::Status TlsContext::LoadOwn(const std::string& cert_file, const std::string& key_file,
                                 CertificateUse use) {
  absl::StatusOr<Certificates> chain = ReadCertificates(cert_file);
  if (!chain.ok()) return chain.status();
  absl::StatusOr<PrivateKeyPtr> key = ReadPrivateKey(key_file);
  if (!key.ok()) return key.status();
  X509* const own = chain->front().get();
  const auto fits_key = [&key](const CertificatePtr& one) {
    return X509_check_private_key(one.get(), key->get()) == 1;
  };
  if (const auto owner = std::ranges::find_if(*chain, fits_key); owner != chain->begin()) {
    ERR_clear_error();
    return absl::InvalidArgumentError(
        owner == chain->end() ? absl::StrCat(key_file, " is not the key of ", cert_file)
                              : absl::StrCat("the certificate of ", key_file, " is not the first one in ",
                                             cert_file, ": put it before its authorities"));
  }
  if (ExpiryOf(own) < absl::Now()) {
    return absl::InvalidArgumentError(absl::StrCat(cert_file, " expired on ",
                                                   absl::FormatTime("%F", ExpiryOf(own), absl::UTCTimeZone()),
                                                   ": issue a new certificate"));
  }
  own_chains_.push_back({WithRealPaths(cert_file), *std::move(chain), *std::move(key), use});
  return absl::OkStatus();
}

absl::Status TlsContext::MakeContexts() {
  for (const OwnChain& own : own_chains_) {
    const bool is_server = own.use == CertificateUse::kServer;
    absl::StatusOr<ContextPtr> made = MakeContext(
        own, is_server ? settings_.asks_for_certificates() : !settings_.is_self_signed(), is_server);
    if (!made.ok()) return made.status();
    (is_server ? server_ : client_) = *std::move(made);
  }
  return absl::OkStatus();
}

absl::StatusOr<TlsContext::ContextPtr> TlsContext::MakeContext(const OwnChain& own, bool verifies,
                                                               bool is_server) {
  ContextPtr owned(SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = owned.get();
  if (SSL_CTX_use_certificate(context, own.certificates.front().get()) != 1 ||
      SSL_CTX_use_PrivateKey(context, own.key.get()) != 1)
    return Unusable(own.file);
  for (size_t i = 1; i < own.certificates.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, own.certificates[i].get()) != 1) return Unusable(own.file);
  }
  SSL_CTX_set_min_proto_version(context, ProtocolOf(settings_.min_version));
  SSL_CTX_set_max_proto_version(context, ProtocolOf(settings_.max_version));
  if (!settings_.cipher_list.empty() &&
      SSL_CTX_set_cipher_list(context, settings_.cipher_list.c_str()) != 1) {
    return Unusable("--cipher-suites");
  }
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(context, 1);  // One system call then reads a record's header and body.
  // A resumed session does not show its certificate again, so a revoked client could return.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  static constexpr unsigned char kSessionContext[] = "cairn";
  SSL_CTX_set_session_id_context(context, kSessionContext, sizeof kSessionContext);
  if (is_server && settings_.offers_http2) SSL_CTX_set_alpn_select_cb(context, ChooseProtocol, nullptr);
  if (!verifies) return owned;

  SSL_CTX_set1_cert_store(context, authorities_.get());
  SSL_CTX_set_verify(context,
                     SSL_VERIFY_PEER | (settings_.client_cert_optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                     nullptr);
  if (is_server) NameAuthorities(context);
  SSL_CTX_set_cert_verify_callback(
      context,
      [](X509_STORE_CTX* verification, void* self) {
        return static_cast<const TlsContext*>(self)->Verify(verification) ? 1 : 0;
      },
      this);
  return owned;
}

// Without these names, a client with several certificates may offer the wrong one, and the handshake fails.
void TlsContext::NameAuthorities(SSL_CTX* context) const {
  constexpr int kMaxBytes = 16 << 10;  // Some clients refuse a handshake message above 32 KiB.
  int bytes = 0;
  for (const CertificatePtr& one : of_ca_file_)
    bytes += i2d_X509_NAME(X509_get_subject_name(one.get()), nullptr);
  if (bytes > kMaxBytes) return;
  for (const CertificatePtr& one : of_ca_file_) SSL_CTX_add_client_CA(context, one.get());
}

SslPtr TlsContext::NewServer(int fd) const {
  SslPtr ssl(SSL_new(server_.get()));
  if (ssl == nullptr || SSL_set_fd(ssl.get(), fd) != 1) return nullptr;
  SSL_set_accept_state(ssl.get());
  return ssl;
}

SslPtr TlsContext::NewClient(int fd, const std::string& host) const {
  SslPtr ssl(SSL_new(client_.get()));
  if (ssl == nullptr || SSL_set_fd(ssl.get(), fd) != 1) return nullptr;
  SSL_set_connect_state(ssl.get());
  X509_VERIFY_PARAM* expected = SSL_get0_param(ssl.get());
  X509_VERIFY_PARAM_set_hostflags(expected,
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  if (!ExpectHost(expected, host)) return nullptr;
  const bool is_address = X509_VERIFY_PARAM_get0_host(expected, 0) == nullptr;
  return is_address || SSL_set_tlsext_host_name(ssl.get(), host.c_str()) == 1 ? std::move(ssl) : nullptr;
}

bool TlsContext::Verify(X509_STORE_CTX* verification) const {
  const auto* ssl =
      static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const ChainVerdict verdict = ApplyLists(
      VerifyChain(verification, SSL_is_server(ssl) == 1 ? CertificateUse::kClient : CertificateUse::kServer));
  X509_STORE_CTX_set_error(verification, verdict.error);
  return verdict.ok();
}

ChainVerdict TlsContext::Judge(const Certificates& shown, CertificateUse use) const {
  return ApplyLists(VerifyChain(authorities_.get(), shown, use));
}

// OpenSSL's own check of revocation refuses everybody if one authority's list is missing or outdated.
ChainVerdict TlsContext::ApplyLists(ChainVerdict verdict) const {
  if (!verdict.ok()) return verdict;
  for (CertificatePtr& one : verdict.path) {
    if (IsRevoked(one.get())) return {.error = X509_V_ERR_CERT_REVOKED, .culprit = std::move(one)};
  }
  // A member sends its log to the members that it calls, so their names must be allowed too.
  if (IsAllowed(verdict.path.front().get())) return verdict;
  return {.error = X509_V_ERR_CERT_REJECTED, .culprit = std::move(verdict.path.front())};
}

bool TlsContext::IsRevoked(X509* certificate) const {
  return std::ranges::any_of(revocation_lists_, [certificate](const std::shared_ptr<X509_CRL>& list) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &entry, certificate) == 1;
  });
}

bool TlsContext::IsAllowed(X509* certificate) const {
  const std::vector<std::string>& names = settings_.allowed_common_names;
  if (!names.empty()) return std::ranges::find(names, CommonNameOf(certificate)) != names.end();
  return settings_.allowed_hosts.empty() ||
         std::ranges::any_of(settings_.allowed_hosts,
                             [certificate](const std::string& host) { return FitsHost(certificate, host); });
}

std::string TlsContext::WhyRefused(const ShownChain& chain) const {
  if (chain.certificates.empty() || (chain.of_server && settings_.is_self_signed())) return {};
  const ChainVerdict verdict =
      Judge(chain.certificates, chain.of_server ? CertificateUse::kServer : CertificateUse::kClient);
  return verdict.ok() ? "" : X509_verify_cert_error_string(verdict.error);
}

bool TlsContext::HasOutdatedList() const {
  return std::ranges::any_of(revocation_lists_, [](const std::shared_ptr<X509_CRL>& list) {
    const ASN1_TIME* next_update = X509_CRL_get0_nextUpdate(list.get());
    return next_update != nullptr && X509_cmp_current_time(next_update) < 0;
  });
}

}  // namespace cairn::wire
