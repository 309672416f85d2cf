// The commands of `cairn zookeeper`. A command that was parsed puts its work into `*action`.
#ifndef CAIRN_CLIENT_CLI_ZOOKEEPER_COMMANDS_H_
#define CAIRN_CLIENT_CLI_ZOOKEEPER_COMMANDS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "client/terminal/session.h"
#include "common/zookeeper/acl.h"

namespace cairn::client {

void AddZooKeeperCommands(CLI::App& app, Action* action);

void AddZooKeeperViews(CLI::App& zookeeper, Action* action);
void AddZooKeeperSessions(CLI::App& zookeeper, Action* action);
void AddZooKeeperRepairs(CLI::App& zookeeper, Action* action);
void AddZooKeeperImport(CLI::App& zookeeper, Action* action);

// The permissions of an ACL's entry. The letters and their order are zkCli's.
inline constexpr std::pair<int32_t, char> kPermissionLetters[] = {{zookeeper::kMayCreate, 'c'},
                                                                  {zookeeper::kMayDelete, 'd'},
                                                                  {zookeeper::kMayRead, 'r'},
                                                                  {zookeeper::kMayWrite, 'w'},
                                                                  {zookeeper::kMayAdmin, 'a'}};

// No option takes the credentials themselves, because other users of the machine can read command lines.
CLI::Option* AddDigestFileOption(CLI::App& command, std::string* file);
// Returns each line of `file`. Without a file, it returns each line of CAIRN_ZOOKEEPER_DIGEST.
absl::StatusOr<std::vector<std::string>> ReadDigests(const std::string& file);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_ZOOKEEPER_COMMANDS_H_
