// Publishes an import that gives several namespaces.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_CONFIG_NAMESPACE_IMPORT_H_
#define CAIRN_CLIENT_CLI_CONFIG_NAMESPACE_IMPORT_H_

#include <map>
#include <string>

#include "client/cli/config/config_arguments.h"

namespace cairn::client {

struct ImportedNamespace {
  v1::ConfigEdit edit;
  std::map<std::string, std::string> paths;  // where each item comes from, by its key
  v1::PublishResponse answer;                // If it is `unchanged` already, nothing is sent.
};
using ImportedNamespaces = std::map<std::string, ImportedNamespace>;

// The members check every namespace before the first is published. `heading` is that of the column with the
// paths. Returns the exit code.
int PublishImport(Session& session, const PublicationArguments& publication, const char* heading,
                  ImportedNamespaces namespaces);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_NAMESPACE_IMPORT_H_
