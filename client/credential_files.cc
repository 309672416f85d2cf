#include "client/credential_files.h"

#include <cerrno>
#include <cstdio>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "grpcpp/security/tls_certificate_provider.h"
#include "grpcpp/security/tls_certificate_verifier.h"
#include "grpcpp/security/tls_credentials_options.h"

namespace cairn::client {
namespace {

constexpr size_t kMaxCredentialFileBytes = 4 << 20;
constexpr unsigned kTlsReloadSeconds = 5;

// `label` is the end of the name in the file's BEGIN line.
absl::Status CheckPemFile(const char* kind, const std::string& path, const char* label) {
  if (path.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> text = ReadCredentialFile(kind, path);
  if (!text.ok()) return text.status();
  // OpenSSL would ask the terminal for the pass phrase.
  if (absl::StrContains(*text, "ENCRYPTED PRIVATE KEY-----") || absl::StrContains(*text, "4,ENCRYPTED")) {
    return absl::InvalidArgumentError(
        absl::StrCat("the ", kind, " file ", path, " is encrypted: decrypt it with openssl pkey"));
  }
  if (absl::StrContains(*text, absl::StrCat(label, "-----"))) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the ", kind, " file ", path, " holds no ", label, " in PEM format"));
}

}  // namespace

absl::StatusOr<std::string> ReadCredentialFile(const char* kind, const std::string& path) {
  const auto failure = [&](int error) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read the ", kind, " file ", path, ": ", std::generic_category().message(error)));
  };
  const auto close = [](std::FILE* open) { (void)std::fclose(open); };
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "re"), close);
  if (file == nullptr) return failure(errno);
  std::string text;
  char block[4096];
  while (std::feof(file.get()) == 0) {
    const size_t size = std::fread(block, 1, sizeof block, file.get());
    if (std::ferror(file.get()) != 0) return failure(errno);
    text.append(block, size);
    if (text.size() > kMaxCredentialFileBytes) return failure(EFBIG);
  }
  return text;
}

absl::Status CheckTlsFiles(const ClientTlsFiles& files) {
  if (files.cert_file.empty() != files.key_file.empty()) {
    return absl::InvalidArgumentError("a client certificate needs both a certificate file and a key file");
  }
  absl::Status status = CheckPemFile("CA", files.ca_file, "CERTIFICATE");
  status.Update(CheckPemFile("certificate", files.cert_file, "CERTIFICATE"));
  status.Update(CheckPemFile("key", files.key_file, "PRIVATE KEY"));
  return status;
}

std::shared_ptr<grpc::ChannelCredentials> TlsCredentialsOf(const ClientTlsFiles& files) {
  namespace tls = grpc::experimental;
  tls::TlsChannelCredentialsOptions options;
  if (!files.ca_file.empty() || !files.cert_file.empty()) {
    options.set_certificate_provider(std::make_shared<tls::FileWatcherCertificateProvider>(
        files.key_file, files.cert_file, files.ca_file, kTlsReloadSeconds));
  }
  if (!files.ca_file.empty()) options.watch_root_certs();
  if (!files.cert_file.empty()) options.watch_identity_key_cert_pairs();
  options.set_verify_server_certs(true);
  options.set_certificate_verifier(std::make_shared<tls::HostNameCertificateVerifier>());
  return tls::TlsCredentials(options);
}

}  // namespace cairn::client
