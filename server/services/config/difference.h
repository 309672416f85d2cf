// Releases and drafts side by side, before they become messages.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/releases.h"

namespace cairn::server {

// All that a release has, or would have. Items are borrowed from the release or edit that it was made of.
struct Candidate {
  std::map<std::string_view, const cairn::v1::ConfigItem*> items;
  std::vector<cairn::v1::ConfigParent> parents;
  std::string schema;
  bool nested_schema = false;  // see release_check.h

  std::vector<const cairn::v1::ConfigItem*> Items() const;
  size_t bytes() const;
  // Null if there is no such item.
  const cairn::v1::ConfigItem* Find(std::string_view key) const;
};

// With its schema. Null: nothing.
Candidate CandidateOf(const ReleaseContent* content);
// A schema that the edit sets is flat until the caller changes `nested_schema`.
Candidate Edited(const Candidate& before, const cairn::v1::ConfigEdit& edit);

// Returns the edit that turns `before` into `after`.
cairn::v1::ConfigEdit EditBetween(const Candidate& before, const Candidate& after);
bool SameParents(const std::vector<cairn::v1::ConfigParent>& a,
                 const std::vector<cairn::v1::ConfigParent>& b);

// Fills in what differs, up to config_limits::kDiffBytes of items.
void AddDifference(const Candidate& before, const Candidate& after, cairn::v1::ConfigDiff* diff);

// Of a difference, for an error's text: "changed a, b; added c; removed d", the first few.
std::string SummaryOf(const cairn::v1::ConfigDiff& diff);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_DIFFERENCE_H_
