// The part of a release that a folder declares: all but its secrets.
//
// Thread safety: values and pure functions.
#ifndef CAIRN_CLIENT_CLI_APPLY_CONTENT_H_
#define CAIRN_CLIENT_CLI_APPLY_CONTENT_H_

#include <set>
#include <string>
#include <vector>

#include "common/config_files/config_documents.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client::apply {

struct Content {
  bool empty() const { return items.empty() && schema.empty() && parents.empty(); }

  ConfigItems items;
  std::string schema;  // with LF as its line end
  std::vector<v1::ConfigParent> parents;
};

struct Release {
  v1::ConfigRelease details;  // without the schema; its number is 0 if the namespace has no release
  Content content;
  std::set<std::string> secrets;  // their keys
  v1::ConfigGuard guard = {};     // of the namespace; only an export reads it
};

Release ReleaseOf(const v1::GetReleaseResponse& stored);

// Compares two items of one key. `items` is the set that either belongs to.
bool IsSameItem(const v1::ConfigItem& a, const v1::ConfigItem& b, const ConfigItems& items);
v1::ConfigDiff Difference(const Content& before, const Content& after);
bool IsSame(const Content& a, const Content& b);
v1::ConfigEdit EditOf(const v1::ConfigDiff& diff, const Content& after);

// Returns 16 hexadecimal digits. Releases store them in their comments, so the calculation must never change.
std::string HashOf(const Content& content);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_CONTENT_H_
