// cairn config import TENANT FOLDER: publishes the files of a Spring Config Server.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_CONFIG_SPRING_IMPORT_H_
#define CAIRN_CLIENT_CLI_CONFIG_SPRING_IMPORT_H_

#include <string>
#include <vector>

#include "client/cli/config/config_arguments.h"
#include "client/cli/config/spring_folder.h"

namespace cairn::client {

// `publication.name_space` is the tenant. The members check every namespace before the first is published.
// With `replace`, these namespaces lose their other items. Returns the exit code.
int ImportSpringFolder(Session& session, const PublicationArguments& publication, const std::string& folder,
                       const SpringFolderOptions& options, bool replace,
                       const std::vector<std::string>& secret_patterns);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_SPRING_IMPORT_H_
