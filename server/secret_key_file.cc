#include "server/secret_key_file.h"

#include <sys/stat.h>

#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "boost/asio/post.hpp"
#include "common/crypto/secret.h"
#include "common/file.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kKeyFileInterval = absl::Seconds(5);

absl::StatusOr<SecretKeys> ReadKeyFile(const std::string& path) {
  FileContent content = ReadWholeFile(path);
  if (content.error != 0)
    return absl::InvalidArgumentError("it cannot be read: " + std::generic_category().message(content.error));
  return SecretKeys::Parse(Secret::Take(&content.bytes).Reveal());
}

std::string IdsOfKeys(const SecretKeys& keys) {
  return absl::StrJoin(keys.ids(), ",", [](std::string* out, uint64_t id) { out->append(FormatId(id)); });
}

}  // namespace

absl::Status SecretKeyFile::Open(const std::string& path) {
  if (path.empty()) return absl::OkStatus();
  absl::StatusOr<SecretKeys> keys = ReadKeyFile(path);
  if (!keys.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("--secret-key-file ", path, ": ", keys.status().message()));
  OnRead(std::move(keys));
  // A pipe gives its content only once.
  struct stat file = {};
  if (stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return absl::OkStatus();
  if ((file.st_mode & S_IROTH) != 0)
    log_.Warn("every user of this machine can read the keys for secrets: run chmod 600", {{"file", path}});
  path_ = path;
  ReloadLater();
  return absl::OkStatus();
}

void SecretKeyFile::Reload() {
  if (path_.empty() || std::exchange(is_reading_, true)) return;
  worker_.Post(
      [path = path_, &io = loop_.io(), done = lifetime_.Guard([this](absl::StatusOr<SecretKeys> keys) {
        is_reading_ = false;
        OnRead(std::move(keys));
      })]() mutable {
        boost::asio::post(
            io, [keys = ReadKeyFile(path), done = std::move(done)]() mutable { done(std::move(keys)); });
      });
}

void SecretKeyFile::ReloadLater() {
  timer_ = loop_.After(kKeyFileInterval, [this] {
    Reload();
    ReloadLater();
  });
}

void SecretKeyFile::OnRead(absl::StatusOr<SecretKeys> keys) {
  const std::string problem(keys.status().message());
  if (std::exchange(in_use_.file_problem, problem) != problem && !keys.ok()) {
    log_.Error("the new --secret-key-file is not used, and the old keys stay in force",
               {{"reason", problem}});
  }
  if (!keys.ok() || keys->ids() == in_use_.keys.ids()) return;
  in_use_.keys = *std::move(keys);
  log_.Info("the keys for secrets are in use", {{"ids", IdsOfKeys(in_use_.keys)}});
}

}  // namespace cairn::server
