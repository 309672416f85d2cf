// Splits whole files, so that one change within a file can be told from another.
//
// Thread safety: a pure function.
#ifndef CAIRN_CLIENT_CLI_APPLY_FILE_PARTS_H_
#define CAIRN_CLIENT_CLI_APPLY_FILE_PARTS_H_

#include <set>
#include <string>

#include "client/cli/apply/content.h"

namespace cairn::client::apply {

// Replaces each item of `files` by an item for each of its properties. Text and TOML get one for each line.
// The result is only good for comparisons.
Content WithFilesInParts(Content content, const std::set<std::string>& files);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_FILE_PARTS_H_
