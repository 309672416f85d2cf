// What every command works with: where to read and write, which form the answer takes, and the client.
//
// Thread safety: none; one command runs at a time.
#ifndef CAIRN_CLIENT_TERMINAL_SESSION_H_
#define CAIRN_CLIENT_TERMINAL_SESSION_H_

#include <functional>
#include <istream>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/terminal/json.h"
#include "client/terminal/streams.h"

namespace cairn::client {

// What the program ends with; documented in client/README.md.
enum ExitCode : int {
  kExitOk = 0,
  kExitFailed = 1,  // refused, or nobody answered: nothing has changed
  kExitUsage = 2,   // the command line or its input is wrong
  kExitNo = 3,      // carried out, and the answer is no: key not there, comparison false, member unhealthy
  kExitOutcomeUnknown = 4,  // a write may or may not have happened
  kExitAwaitsRestart = 5,   // a rollout goes on only after its canaries have been restarted
};

enum class Format { kTable, kJson };

struct GlobalOptions {
  std::string endpoints;
  std::string timeout = "5s";
  std::string output = "table";  // or "json"
  // ClientOptions explains these.
  std::string ca_file = {};
  std::string cert_file = {};
  std::string key_file = {};
  std::string user = {};
  std::string password = {};
  std::string token_file = {};
};

Format FormatOf(const GlobalOptions& options);

class Session {
 public:
  // Checks the options: INVALID_ARGUMENT.
  static absl::StatusOr<std::unique_ptr<Session>> Create(const GlobalOptions& options, Streams streams);

  Client& client() { return *client_; }
  const std::vector<std::string>& endpoints() const { return client_->options().endpoints; }
  // A client of one member alone; it waits for one that takes no connection yet, or tells of it at once.
  // `endpoint` comes from endpoints() or ParseEndpoint, so it uses TLS only with "https://". The client
  // shares the session's login, and must not outlive the session.
  enum class Absent { kWait, kTell };
  std::unique_ptr<Client> ClientOf(const std::string& endpoint, Absent absent = Absent::kWait) const;

  // A client for watches, which notes why they have to wait.
  std::unique_ptr<Client> WatchingClient();

  Format format() const { return format_; }
  bool json() const { return format_ == Format::kJson; }
  std::istream& in() { return streams_.in; }
  std::ostream& out() { return streams_.out; }
  std::ostream& err() { return streams_.err; }

  void PrintJson(const Json& json) { streams_.out << JsonLine(json); }

  // For what a person should know beside the answer.
  void Note(std::string_view text);
  void NoteAge(uint64_t age_ms);  // Says so if the answering member may be behind.
  bool colours() const { return streams_.colours; }
  // Where progress is drawn; null when nobody looks on.
  std::ostream* progress() { return streams_.err_is_terminal ? &streams_.err : nullptr; }

  // True if Confirm can ask a person.
  bool interactive() const { return streams_.interactive; }
  // Asks a person whether to go on with what cannot be undone, unless `yes`. FAILED_PRECONDITION when there
  // is nobody to ask, ABORTED when the answer is no: nothing has changed.
  absl::Status Confirm(std::string_view what, bool yes);

  // Prints `prompt` as it is and reads one line, which the terminal does not show. FAILED_PRECONDITION when
  // there is nobody to ask, ABORTED when the input ends.
  absl::StatusOr<std::string> AskPassword(std::string_view prompt);

  // Prints what went wrong and what to do, and gives the exit code.
  int Fail(const absl::Status& status);
  // The same where NOT_FOUND is an answer: the thing that the command is about is not there.
  int FailOrNo(const absl::Status& status) {
    const int code = Fail(status);
    return absl::IsNotFound(status) ? kExitNo : code;
  }
  // The same for wrong input.
  int FailUsage(const absl::Status& status);

 private:
  Session(std::unique_ptr<Client> client, Format format, Streams streams)
      : client_(std::move(client)), format_(format), streams_(streams) {}

  std::unique_ptr<Client> client_;
  Format format_;
  Streams streams_;
};

// Session::AskPassword before there is a session.
absl::StatusOr<std::string> ReadPassword(Streams streams, std::string_view prompt);

// Prints `status` as the program does before there is a session.
void PrintError(std::ostream& err, Format format, const absl::Status& status, std::string_view next_step);

// What a command line asks for: the exit code of doing it.
using Action = std::function<int(Session&)>;

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_SESSION_H_
