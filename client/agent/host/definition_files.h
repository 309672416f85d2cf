// Finds the services and checks in a folder of Consul's files. The members judge each definition.
//
// Thread safety: a free function, which waits for the disk.
#ifndef CAIRN_CLIENT_AGENT_HOST_DEFINITION_FILES_H_
#define CAIRN_CLIENT_AGENT_HOST_DEFINITION_FILES_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::agent {

struct FileDefinition {
  std::string file;
  bool is_service = false;  // or else a check
  std::string json;         // without spaces, and without its token
  std::string token;
};

struct FolderDefinitions {
  std::vector<FileDefinition> definitions;      // The services come first.
  std::map<std::string, std::string> problems;  // by file; such a file defines nothing
};

// NOT_FOUND: the folder is missing.
absl::StatusOr<FolderDefinitions> ReadDefinitionFiles(const std::string& folder);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_DEFINITION_FILES_H_
