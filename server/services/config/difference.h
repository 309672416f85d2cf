// Releases and drafts side by side, before they become messages.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/releases.h"

namespace cairn::server {

// All that a release has, or would have. Items are borrowed from the release or edit that it was made of.
class Candidate {
 public:
  using Item = const cairn::v1::ConfigItem*;

  std::vector<cairn::v1::ConfigParent> parents;
  std::string schema;
  bool nested_schema = false;  // see release_check.h

  // By key.
  const std::vector<Item>& items() const { return items_; }
  size_t bytes() const { return bytes_; }
  // Null if there is no such item.
  Item Find(std::string_view key) const;
  // Sets the items of these keys. Null removes one.
  void Change(const std::map<std::string_view, Item>& changes);
  // The part's keys follow all keys so far. It reads none of the items.
  void Append(const internal::ConfigPart& part, size_t bytes);

 private:
  std::vector<Item> items_;
  size_t bytes_ = 0;
};

// With its schema. Null: nothing. It leaves out the parts that `except` has too.
Candidate CandidateOf(const ReleaseContent* content, const ReleaseContent* except = nullptr);
// Returns the items of `after` that are not the same objects as in `before`, by key. Each follows the item
// that it replaces, or null. The two may still be equal.
std::vector<std::pair<const cairn::v1::ConfigItem*, const cairn::v1::ConfigItem*>> ReplacedItems(
    const Candidate& before, const Candidate& after);
// A schema that the edit sets is flat until the caller changes `nested_schema`.
Candidate Edited(const Candidate& before, const cairn::v1::ConfigEdit& edit);

// Returns the edit that turns `before` into `after`.
cairn::v1::ConfigEdit EditBetween(const Candidate& before, const Candidate& after);
bool SameParents(const std::vector<cairn::v1::ConfigParent>& a,
                 const std::vector<cairn::v1::ConfigParent>& b);

// Fills in what differs, up to config_limits::kDiffBytes of items.
void AddDifference(const Candidate& before, const Candidate& after, cairn::v1::ConfigDiff* diff);
void AddDifference(const ReleaseContent* before, const ReleaseContent* after, cairn::v1::ConfigDiff* diff);

// Of a difference, for an error's text: "changed a, b; added c; removed d", the first few.
std::string SummaryOf(const cairn::v1::ConfigDiff& diff);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_
