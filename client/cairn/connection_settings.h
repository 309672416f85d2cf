// Finds the endpoints, TLS files and login of a command. The first source that has a setting wins: the
// command line, CAIRN_* variables, ETCDCTL_* variables, the user's configuration file.
//
// Thread safety: none; reads the environment.
#ifndef CAIRN_CLIENT_CAIRN_CONNECTION_SETTINGS_H_
#define CAIRN_CLIENT_CAIRN_CONNECTION_SETTINGS_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/terminal/session.h"

namespace cairn::client {

// What one source says. An empty text on the command line hides the other sources.
struct ConnectionSettings {
  std::optional<std::string> endpoints;
  std::optional<std::string> cacert;
  std::optional<std::string> cert;
  std::optional<std::string> key;
  std::optional<std::string> user;  // NAME, or NAME:PASSWORD if `password` is not set
  std::optional<std::string> password;
  std::optional<std::string> token_file;
  std::optional<std::string> discovery_srv;
  std::optional<std::string> discovery_srv_name;
  std::optional<std::string> discovery_mdns;
};

// Fills the endpoints, files and login of `options`. Asks for a missing password if there is a terminal. No
// error quotes a password. UNAVAILABLE if DNS or multicast does not name the endpoints.
// `agent_dir` returns the snapshot-dir of an agent, or an empty text. It keeps the members that DNS has
// named.
absl::Status ResolveConnection(const ConnectionSettings& flags, absl::FunctionRef<std::string()> agent_dir,
                               Streams streams, GlobalOptions* options);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_CONNECTION_SETTINGS_H_
