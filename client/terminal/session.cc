#include "client/terminal/session.h"

#include <termios.h>
#include <unistd.h>

#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/endpoint.h"
#include "client/error.h"
#include "client/terminal/call_progress.h"
#include "client/terminal/text.h"
#include "common/message_text.h"
#include "common/refused_part.h"

namespace cairn::client {
namespace {

// Escapes control characters, and keeps the line feeds.
std::string ShownLines(std::string_view text) {
  std::string shown;
  for (size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    shown += MessageText(text.substr(0, end)) + '\n';
    text.remove_prefix(end + 1);
  }
  return shown + MessageText(text);
}

}  // namespace

Format FormatOf(const GlobalOptions& options) {
  return options.output == "json" ? Format::kJson : Format::kTable;
}

absl::StatusOr<std::unique_ptr<Session>> Session::Create(const GlobalOptions& options, Streams streams) {
  ClientOptions client_options;
  client_options.endpoints = SplitEndpoints(options.endpoints);
  client_options.ca_file = options.ca_file;
  client_options.cert_file = options.cert_file;
  client_options.key_file = options.key_file;
  client_options.user = options.user;
  client_options.password = options.password;
  client_options.token_file = options.token_file;
  client_options.starts_with_first_endpoint = true;
  absl::StatusOr<absl::Duration> timeout = ParseTimeout(options.timeout);
  if (!timeout.ok()) return timeout.status();
  client_options.timeout = *timeout;
  if (streams.err_is_terminal) {
    client_options.on_call = [progress = std::make_shared<CallProgress>(streams.err)](bool has_begun) {
      progress->OnCall(has_begun);
    };
  }
  absl::StatusOr<std::unique_ptr<Client>> client = Client::Create(client_options);
  if (!client.ok()) return client.status();
  return std::unique_ptr<Session>(new Session(*std::move(client), FormatOf(options), streams));
}

std::unique_ptr<Client> Session::ClientOf(const std::string& endpoint, Absent absent) const {
  ClientOptions options = client_->options();
  const bool has_scheme = endpoint.starts_with(kTlsScheme) || endpoint.starts_with(kPlainScheme);
  options.endpoints = {has_scheme ? endpoint : std::string(kPlainScheme) + endpoint};
  options.insistent = absent == Absent::kWait;
  absl::StatusOr<std::unique_ptr<Client>> client = client_->CreateWithSameLogin(options);
  return client.ok() ? *std::move(client) : nullptr;
}

std::unique_ptr<Client> Session::WatchingClient() {
  ClientOptions options = client_->options();
  options.on_trouble = [this](const absl::Status& why) {
    // The note comes during a wait, whose line must make way for it.
    const auto& on_call = client_->options().on_call;
    if (on_call) on_call(false);
    Note(absl::StrCat("no answer for now, going on: ", MessageText(std::string(why.message()))));
    if (on_call) on_call(true);
  };
  return *client_->CreateWithSameLogin(options);
}

void Session::NoteAge(uint64_t age_ms) {
  if (age_ms == 0) return;
  Note(absl::StrCat("as the member knew it ", FormatElapsed(absl::Milliseconds(age_ms)), " ago"));
}

void Session::Note(std::string_view text) {
  // Standard error has no buffer, and a container's log can reorder the pieces of a line that takes several
  // writes.
  if (json()) {
    streams_.err << JsonLine({{"note", BytesToJson(text)}});
  } else {
    streams_.err << absl::StrCat("cairn: ", ShownLines(text), "\n");
  }
}

absl::Status Session::Confirm(std::string_view what, bool yes) {
  if (yes) return absl::OkStatus();
  if (!streams_.interactive) {
    return absl::FailedPreconditionError(
        absl::StrCat("not without confirmation: ", std::string(what),
                     "; there is no terminal to ask at, so say --yes if it is meant"));
  }
  streams_.err << ShownLines(what) << "\nType yes to go on: " << std::flush;
  std::string answer;
  std::getline(streams_.in, answer);
  if (answer == "yes" || answer == "y") return absl::OkStatus();
  return absl::AbortedError("not confirmed: nothing has changed");
}

absl::StatusOr<std::string> Session::AskPassword(std::string_view prompt) {
  return ReadPassword(streams_, prompt);
}

absl::StatusOr<std::string> ReadPassword(Streams streams, std::string_view prompt) {
  if (!streams.interactive)
    return absl::FailedPreconditionError("there is no terminal to ask for a password");
  termios before = {};
  const bool is_terminal = &streams.in == &std::cin && tcgetattr(STDIN_FILENO, &before) == 0;
  if (is_terminal) {  // The echo goes off before the prompt invites typing.
    termios hidden = before;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  }
  streams.err << prompt << std::flush;
  std::string password;
  const bool has_line = static_cast<bool>(std::getline(streams.in, password));
  if (is_terminal) (void)tcsetattr(STDIN_FILENO, TCSANOW, &before);
  streams.err << '\n';
  if (!has_line) return absl::AbortedError("the input ended before a password");
  return password;
}

int Session::Fail(const absl::Status& status) {
  PrintError(streams_.err, format_, status, NextStep(status));
  return OutcomeUnknown(status) ? kExitOutcomeUnknown : kExitFailed;
}

int Session::FailUsage(const absl::Status& status) {
  PrintError(streams_.err, format_, status, "");
  return kExitUsage;
}

void PrintError(std::ostream& err, Format format, const absl::Status& status, std::string_view next_step) {
  std::string message(status.message());
  // A protection's refusal has its next step in its text, so that HTTP and the libraries show it too.
  std::string own_step;
  if (const size_t at = message.find(kBeforeNextStep);
      at != std::string::npos && RefusedPart(status) == kProtectionPart) {
    own_step = MessageText(message.substr(at + std::string_view(kBeforeNextStep).size()));
    next_step = own_step;
    message.resize(at);
  }
  if (format == Format::kTable) {
    // The members' own errors already begin with the program's name.
    err << (message.starts_with("cairn: ") ? "" : "cairn: ") << MessageText(message) << '\n';
    if (!next_step.empty()) err << "  next: " << next_step << '\n';
    return;
  }
  Json error = {{"code", absl::StatusCodeToString(status.code())}, {"message", BytesToJson(message)}};
  if (!next_step.empty()) error["next_step"] = next_step;
  error["outcome_unknown"] = OutcomeUnknown(status);
  err << JsonLine({{"error", error}});
}

}  // namespace cairn::client
