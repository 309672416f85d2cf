#include "common/crypto/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cerrno>
#include <cstring>
#include <ctime>

#include "absl/strings/str_cat.h"

namespace cairn {
namespace {

using FileBioPtr = OpenSslPtr<BIO, BIO_free>;

absl::StatusOr<FileBioPtr> OpenFileBio(const std::string& path) {
  ERR_clear_error();
  FileBioPtr bio(BIO_new_file(path.c_str(), "rb"));
  if (bio != nullptr) return bio;
  const int error = errno;
  ERR_clear_error();
  return absl::InvalidArgumentError(absl::StrCat("cannot read ", path, ": ", std::strerror(error)));
}

// Without a callback, OpenSSL would ask for the passphrase on the terminal.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*argument*/) { return -1; }

bool PemHasEnded() { return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE; }

absl::Status NotReadable(const std::string& path, const char* what) {
  return absl::InvalidArgumentError(absl::StrCat(path, " is not ", what, " (", TakeOpenSslError(), ")"));
}

}  // namespace

absl::StatusOr<std::vector<CertificatePtr>> ReadCertificates(const std::string& path) {
  const absl::StatusOr<FileBioPtr> bio = OpenFileBio(path);
  if (!bio.ok()) return bio.status();
  std::vector<CertificatePtr> all;
  while (X509* one = PEM_read_bio_X509(bio->get(), nullptr, NoPassphrase, nullptr)) all.emplace_back(one);
  if (all.empty() || !PemHasEnded()) return NotReadable(path, "a file of PEM certificates");
  ERR_clear_error();
  return all;
}

absl::StatusOr<PrivateKeyPtr> ReadPrivateKey(const std::string& path) {
  const absl::StatusOr<FileBioPtr> bio = OpenFileBio(path);
  if (!bio.ok()) return bio.status();
  PrivateKeyPtr key(PEM_read_bio_PrivateKey(bio->get(), nullptr, NoPassphrase, nullptr));
  if (key == nullptr) return NotReadable(path, "a PEM private key without a passphrase");
  ERR_clear_error();
  return key;
}

absl::StatusOr<std::vector<RevocationListPtr>> ReadRevocationLists(const std::string& path) {
  const absl::StatusOr<FileBioPtr> bio = OpenFileBio(path);
  if (!bio.ok()) return bio.status();
  std::vector<RevocationListPtr> all;
  while (X509_CRL* one = PEM_read_bio_X509_CRL(bio->get(), nullptr, NoPassphrase, nullptr))
    all.emplace_back(one);
  bool is_whole = PemHasEnded();
  if (all.empty() && is_whole) {
    ERR_clear_error();
    const auto size = BIO_tell(bio->get());
    (void)BIO_reset(bio->get());
    while (is_whole && BIO_tell(bio->get()) < size) {
      is_whole = all.emplace_back(d2i_X509_CRL_bio(bio->get(), nullptr)) != nullptr;
    }
  }
  if (all.empty() || !is_whole) return NotReadable(path, "a file of PEM or DER revocation lists");
  ERR_clear_error();
  return all;
}

CertificatePtr ShareCertificate(X509* certificate) {
  X509_up_ref(certificate);
  return CertificatePtr(certificate);
}

// Of several common names, the last one counts, as in etcd.
std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int next = -1; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, next)) >= 0;) last = next;
  if (last < 0) return {};
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), size);
  OPENSSL_free(text);
  return name;
}

absl::Time ExpiryOf(const X509* certificate) {
  std::tm time{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) != 1) return absl::InfinitePast();
  return absl::FromTM(time, absl::UTCTimeZone());
}

bool FitsHost(X509* certificate, const std::string& host) {
  constexpr int kNotAnAddress = -2;
  const int fits = X509_check_ip_asc(certificate, host.c_str(), 0);
  if (fits != kNotAnAddress) return fits == 1;
  constexpr unsigned kFlags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
  return X509_check_host(certificate, host.data(), host.size(), kFlags, nullptr) == 1;
}

bool HasAlternativeNames(const X509* certificate) {
  return X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0;
}

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "no reason given" : reason;
}

}  // namespace cairn
