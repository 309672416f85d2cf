// Compares two namespaces and copies items between them: `cairn config diff --with` and `cairn config copy`.
#ifndef CAIRN_CLIENT_CLI_CONFIG_ENVIRONMENTS_H_
#define CAIRN_CLIENT_CLI_CONFIG_ENVIRONMENTS_H_

#include <string>

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

struct NamespaceComparison {
  std::string first, second;
  bool effective = false;  // also compare the items of parents
  bool reveal = false;
};

// Prints how the second namespace differs from the first. Returns the exit code.
int CompareNamespaces(Session& session, const NamespaceComparison& comparison);

void AddConfigCopy(CLI::App& config, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_ENVIRONMENTS_H_
