// One configuration as clients get it: the items of its releases, nearest first, put together, and encoded
// once for all who are sent it.
//
// Thread safety: immutable but for what is encoded when it is first asked for; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_VIEW_H_
#define CAIRN_SERVER_SERVICES_CONFIG_VIEW_H_

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/releases.h"
#include "storage/ports/types.h"

namespace cairn::server {

class ConfigView {
 public:
  struct Item {
    const cairn::v1::ConfigItem* item;  // into a release
    const std::string* from;            // its namespace; nullptr: the one asked for
  };

  ConfigView(std::string version, std::vector<std::shared_ptr<const ReleaseContent>> releases);

  const std::string& version() const { return version_; }
  // Of the namespace itself; 0: it has none.
  uint64_t release() const { return own_; }
  // Whether this release is one of those that make it up.
  bool Has(const ReleaseName& release) const;
  // When the last of them was published.
  storage::Revision published() const { return published_; }
  // Ordered by key; hidden ones are not among them.
  const std::vector<Item>& items() const { return items_; }
  const Item* Find(std::string_view key) const;
  size_t bytes() const { return bytes_; }

  // All items, as field 2 of GetConfigResponse and of WatchConfigResponse.
  const std::string& encoded() const;

 private:
  const std::string version_;
  const std::vector<std::shared_ptr<const ReleaseContent>> releases_;
  uint64_t own_ = 0;
  storage::Revision published_;
  std::vector<Item> items_;
  size_t bytes_ = 0;
  mutable std::string encoded_;
};

using ConfigViewPtr = std::shared_ptr<const ConfigView>;

// Appends one item as field 2.
void AppendItem(const ConfigView::Item& item, std::string* out);
// Views by version: shared while somebody holds them, and the last ones used for longer.
class ConfigViews {
 public:
  // Borrowed.
  explicit ConfigViews(Releases& releases) : releases_(releases) {}

  // nullptr: one of the releases is not kept any more.
  ConfigViewPtr Find(const std::string& version, const std::vector<ReleaseName>& releases);
  void Forget();

 private:
  void Keep(const ConfigViewPtr& view);

  Releases& releases_;
  std::map<std::string, std::weak_ptr<const ConfigView>> views_;
  size_t views_to_sweep_ = 1024;
  std::list<ConfigViewPtr> kept_;  // the last used first
  std::map<const ConfigView*, std::list<ConfigViewPtr>::iterator> places_;
  size_t kept_bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_VIEW_H_
