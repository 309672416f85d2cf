#include "common/http/login_files.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/file.h"

namespace cairn {
namespace {

// An empty file of authorities must not count as none, because the system's would then be trusted.
absl::StatusOr<std::string> ReadLoginFile(const std::string& path) {
  FileContent content = ReadWholeFile(path);
  if (!content.bytes.empty()) return std::move(content.bytes);
  return absl::InvalidArgumentError(
      absl::StrCat("cannot read ", path, ": ",
                   content.error == 0 ? "it is empty" : std::generic_category().message(content.error)));
}

}  // namespace

absl::StatusOr<TlsPems> ReadTlsPems(const std::string& ca_file, const std::string& cert_file,
                                    const std::string& key_file) {
  TlsPems pems;
  for (const auto& [path, text] :
       {std::pair(&ca_file, &pems.ca), std::pair(&cert_file, &pems.cert), std::pair(&key_file, &pems.key)}) {
    if (path->empty()) continue;
    absl::StatusOr<std::string> read = ReadLoginFile(*path);
    if (!read.ok()) return read.status();
    *text = *std::move(read);
  }
  return pems;
}

absl::StatusOr<std::string> ReadTokenForHeader(const std::string& path) {
  absl::StatusOr<std::string> token = ReadLoginFile(path);
  if (!token.ok()) return token;
  if (token->starts_with("\xef\xbb\xbf")) token->erase(0, 3);
  absl::StripAsciiWhitespace(&*token);
  if (!token->empty() && std::ranges::all_of(*token, absl::ascii_isgraph)) return token;
  return absl::InvalidArgumentError(absl::StrCat("the token file ", path, " must hold one token"));
}

}  // namespace cairn
