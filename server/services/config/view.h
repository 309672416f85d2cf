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
#include <utility>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/releases.h"
#include "server/services/config/secrets/secrets.h"
#include "storage/ports/types.h"

namespace cairn::server {

class ConfigView {
 public:
  struct Item {
    const cairn::v1::ConfigItem* item;  // into a release
    const std::string* from;            // its namespace; nullptr: the one asked for
  };

  ConfigView(std::string version, std::vector<std::shared_ptr<const ReleaseContent>> releases);

  const std::string& name() const { return name_; }
  const std::string& version() const { return version_; }
  // Of the namespace itself; 0: it has none.
  uint64_t release() const { return own_; }
  // Whether this release is one of those that make it up.
  bool Has(const ReleaseName& release) const;
  // The number of that namespace's release among them; 0 if there is none.
  uint64_t NumberOf(const std::string& name_space) const;
  // Of the namespace whose release was published last; empty if there is no release.
  const std::string& newest_source() const { return newest_source_; }
  // When the last of them was published.
  storage::Revision published() const { return published_; }
  // Ordered by key; hidden ones are not among them.
  const std::vector<Item>& items() const { return items_; }
  const Item* Find(std::string_view key) const;
  size_t bytes() const { return bytes_; }

  // The namespace that stores the item.
  const std::string& SourceOf(const Item& item) const { return item.from == nullptr ? name_ : *item.from; }
  // The namespaces that store the secrets among the items, sorted.
  const std::vector<std::string>& secret_sources() const { return secret_sources_; }

  // Both append field 2 of GetConfigResponse and of WatchConfigResponse. They fail as Secrets::Show() does.
  absl::Status Append(const Item& item, const Secrets& secrets, const Withheld& withheld,
                      std::string* out) const;
  absl::Status AppendAll(const Secrets& secrets, const Withheld& withheld, std::string* out) const;

 private:
  const std::string version_;
  const std::string name_;  // of the namespace that was asked for
  const std::vector<std::shared_ptr<const ReleaseContent>> releases_;
  uint64_t own_ = 0;
  storage::Revision published_;
  std::vector<Item> items_;
  size_t bytes_ = 0;
  std::string newest_source_;
  std::vector<std::string> secret_sources_;
  // All items but the secrets, and the offset at which each secret belongs. Made on first use.
  mutable std::string encoded_;
  mutable std::vector<std::pair<size_t, const Item*>> encoded_secrets_;
};

using ConfigViewPtr = std::shared_ptr<const ConfigView>;

// Views by version: shared while somebody holds them, and the last ones used for longer.
class ConfigViews {
 public:
  // Borrowed.
  explicit ConfigViews(Releases& releases) : releases_(releases) {}

  // nullptr: one of the releases is not kept any more.
  ConfigViewPtr Find(const std::string& version, const std::vector<ReleaseName>& releases);
  void Forget();
  // The namespace was deleted. Its views live on only while somebody holds them.
  void Forget(const std::string& name_space);

 private:
  void Keep(const ConfigViewPtr& view);
  void StopKeeping(const ConfigView* view);

  Releases& releases_;
  std::map<std::string, std::weak_ptr<const ConfigView>> views_;
  size_t views_to_sweep_ = 1024;
  std::list<ConfigViewPtr> kept_;  // the last used first
  std::map<const ConfigView*, std::list<ConfigViewPtr>::iterator> places_;
  size_t kept_bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_VIEW_H_
