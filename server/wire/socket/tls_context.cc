#include "server/wire/socket/tls_context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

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
  if (absl::Status status = context->LoadTrust(); !status.ok()) return status;
  absl::StatusOr<ContextPtr> made = context->MakeContext(
      settings.cert_file, settings.key_file, settings.asks_for_certificates(), /*is_server=*/true);
  if (!made.ok()) return made.status();
  context->server_ = *std::move(made);
  if (!settings.connects) return context;
  const bool has_own_pair = !settings.client_cert_file.empty();
  made = context->MakeContext(has_own_pair ? settings.client_cert_file : settings.cert_file,
                              has_own_pair ? settings.client_key_file : settings.key_file,
                              !settings.is_self_signed(),
                              /*is_server=*/false);
  if (!made.ok()) return made.status();
  context->client_ = *std::move(made);
  return context;
}

absl::Status TlsContext::LoadTrust() {
  authorities_.reset(X509_STORE_new());
  // An intermediate certificate in the file is trusted by itself, as in etcd.
  X509_STORE_set_flags(authorities_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  if (!settings_.trusted_ca_file.empty()) {
    const absl::StatusOr<std::vector<CertificatePtr>> all = ReadCertificates(settings_.trusted_ca_file);
    if (!all.ok()) return all.status();
    authority_expiry_ = absl::InfinitePast();
    for (const CertificatePtr& one : *all) {
      X509_STORE_add_cert(authorities_.get(), one.get());
      authority_expiry_ = std::max(authority_expiry_, ExpiryOf(one.get()));
    }
  } else if (settings_.client_cert_auth || (settings_.connects && !settings_.is_self_signed())) {
    X509_STORE_set_default_paths(authorities_.get());
  }
  if (settings_.crl_file.empty()) return absl::OkStatus();
  absl::StatusOr<std::vector<RevocationListPtr>> lists = ReadRevocationLists(settings_.crl_file);
  if (!lists.ok()) return lists.status();
  revocation_lists_ = *std::move(lists);
  return absl::OkStatus();
}

absl::StatusOr<TlsContext::ContextPtr> TlsContext::MakeContext(const std::string& cert_file,
                                                               const std::string& key_file, bool verifies,
                                                               bool is_server) {
  const absl::StatusOr<std::vector<CertificatePtr>> chain = ReadCertificates(cert_file);
  if (!chain.ok()) return chain.status();
  const absl::StatusOr<PrivateKeyPtr> key = ReadPrivateKey(key_file);
  if (!key.ok()) return key.status();
  X509* const own = chain->front().get();
  if (X509_check_private_key(own, key->get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(absl::StrCat(key_file, " is not the key of ", cert_file));
  }
  certificate_expiry_ = std::min(certificate_expiry_, ExpiryOf(own));
  if (ExpiryOf(own) < absl::Now()) {
    return absl::InvalidArgumentError(absl::StrCat(cert_file, " expired on ",
                                                   absl::FormatTime("%F", ExpiryOf(own), absl::UTCTimeZone()),
                                                   ": issue a new certificate"));
  }

  ContextPtr owned(SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = owned.get();
  if (SSL_CTX_use_certificate(context, own) != 1 || SSL_CTX_use_PrivateKey(context, key->get()) != 1)
    return Unusable(cert_file);
  for (size_t i = 1; i < chain->size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, (*chain)[i].get()) != 1) return Unusable(cert_file);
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
  if (is_server) SSL_CTX_set_alpn_select_cb(context, ChooseProtocol, nullptr);
  if (!verifies) return owned;

  SSL_CTX_set1_cert_store(context, authorities_.get());
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(
      context,
      [](X509_STORE_CTX* verification, void* self) {
        return static_cast<const TlsContext*>(self)->Verify(verification) ? 1 : 0;
      },
      this);
  return owned;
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
  if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) == 1) return ssl;
  const bool named = X509_VERIFY_PARAM_set1_host(expected, host.data(), host.size()) == 1 &&
                     SSL_set_tlsext_host_name(ssl.get(), host.c_str()) == 1;
  return named ? std::move(ssl) : nullptr;
}

// OpenSSL's own check of revocation refuses everybody if one authority's list is missing or outdated.
bool TlsContext::Verify(X509_STORE_CTX* verification) const {
  if (X509_verify_cert(verification) != 1) return false;
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(verification);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (!IsRevoked(sk_X509_value(chain, i))) continue;
    X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REVOKED);
    return false;
  }
  // A member sends its log to the members that it calls, so their names must be allowed too.
  if (IsAllowed(sk_X509_value(chain, 0))) return true;
  X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REJECTED);
  return false;
}

bool TlsContext::IsRevoked(X509* certificate) const {
  return std::ranges::any_of(revocation_lists_, [certificate](const RevocationListPtr& list) {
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
  STACK_OF(X509)* untrusted = sk_X509_new_null();
  for (const CertificatePtr& certificate : chain.certificates) sk_X509_push(untrusted, certificate.get());
  const OpenSslPtr<X509_STORE_CTX, X509_STORE_CTX_free> verification(X509_STORE_CTX_new());
  const bool accepted =
      X509_STORE_CTX_init(verification.get(), authorities_.get(), chain.certificates.front().get(),
                          untrusted) == 1 &&
      X509_STORE_CTX_set_default(verification.get(), chain.of_server ? "ssl_server" : "ssl_client") == 1 &&
      Verify(verification.get());
  sk_X509_free(untrusted);
  ERR_clear_error();
  return accepted ? "" : X509_verify_cert_error_string(X509_STORE_CTX_get_error(verification.get()));
}

bool TlsContext::HasOutdatedList() const {
  return std::ranges::any_of(revocation_lists_, [](const RevocationListPtr& list) {
    const ASN1_TIME* next_update = X509_CRL_get0_nextUpdate(list.get());
    return next_update != nullptr && X509_cmp_current_time(next_update) < 0;
  });
}

}  // namespace cairn::wire
