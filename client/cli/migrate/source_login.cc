#include "client/cli/migrate/source_login.h"

#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

absl::Status ReadSourceLogin(Session& session, const std::string& user, ClientOptions* options) {
  if (user.empty()) return absl::OkStatus();
  const size_t colon = user.find(':');
  options->user = user.substr(0, colon);
  const std::string name = Printable(options->user);
  const char* variable = std::getenv("CAIRN_FROM_PASSWORD");
  if (colon != std::string::npos) {
    options->password = user.substr(colon + 1);
  } else if (variable != nullptr && *variable != '\0') {
    options->password = variable;
  } else if (session.interactive()) {
    options->password =
        session.AskPassword(absl::StrCat("Password of ", name, " in the source: ")).value_or("");
  }
  if (!options->password.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "user ", name, " needs a password: set CAIRN_FROM_PASSWORD, or write --from-user NAME:PASSWORD"));
}

}  // namespace

void AddSourceLoginOptions(CLI::App* command, SourceLogin* login) {
  command->add_option("--from-user", login->user, "Log in to the source as this user (CAIRN_FROM_PASSWORD)")
      ->type_name("NAME[:PASSWORD]");
  command
      ->add_option("--from-cacert", login->ca_file, "The authority that has signed the source's certificates")
      ->type_name("FILE");
  command->add_option("--from-cert", login->cert_file, "The client certificate for the source")
      ->type_name("FILE");
  command->add_option("--from-key", login->key_file, "The private key of that certificate")
      ->type_name("FILE");
}

absl::StatusOr<ClientOptions> OptionsOfSource(Session& session, const SourceLogin& login) {
  ClientOptions options;
  options.ca_file = login.ca_file;
  options.cert_file = login.cert_file;
  options.key_file = login.key_file;
  if (absl::Status status = ReadSourceLogin(session, login.user, &options); !status.ok()) return status;
  return options;
}

}  // namespace cairn::client
