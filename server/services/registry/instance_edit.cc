#include "server/services/registry/instance_edit.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "common/instance/conventions.h"
#include "common/names/limits.h"
#include "common/names/names.h"

namespace cairn::server {
namespace {

// Some of these keys name a node, its address or a virtual address. A registration checks further rights for
// them, and an edit must not be a way around those checks.
absl::Status CheckEditedKey(const std::string& key) {
  for (const std::string_view prefix : registry_limits::kApiKeyPrefixes) {
    if (!key.starts_with(prefix)) continue;
    return absl::InvalidArgumentError(absl::StrCat("metadata keys that begin with \"", std::string(prefix),
                                                   "\" belong to that API: change them by a registration"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckInstanceEdit(const v1::EditRequest& request) {
  if (request.set_metadata().size() > registry_limits::kMetadataPairs ||
      static_cast<size_t>(request.remove_metadata_size()) > registry_limits::kMetadataPairs) {
    return absl::InvalidArgumentError(absl::StrCat(
        "one edit can set and remove at most ", registry_limits::kMetadataPairs, " keys of metadata each"));
  }
  absl::Status status = CheckNumber("weight", request.weight(), 0, registry_limits::kMaxWeight);
  for (const auto& [key, value] : request.set_metadata()) status.Update(CheckEditedKey(key));
  for (const std::string& key : request.remove_metadata()) status.Update(CheckEditedKey(key));
  return status;
}

bool ApplyInstanceEdit(const v1::EditRequest& request, v1::Instance* instance) {
  bool is_changed = false;
  if (request.has_weight() && request.weight() != meaning::UsualWeightOf(*instance)) {
    const bool had_no_weights = meaning::HasEmptyConsulWeights(*instance);
    instance->set_weight(request.weight());
    if (had_no_weights || meaning::HasEmptyConsulWeights(*instance))
      instance->mutable_metadata()->erase(meaning::kConsulWarningWeightKey);
    is_changed = true;
  }
  auto& metadata = *instance->mutable_metadata();
  for (const std::string& key : request.remove_metadata()) {
    if (!request.set_metadata().contains(key) && metadata.erase(key) > 0) is_changed = true;
  }
  for (const auto& [key, value] : request.set_metadata()) {
    if (metadata.contains(key) && metadata.at(key) == value) continue;
    metadata[key] = value;
    is_changed = true;
  }
  return is_changed;
}

}  // namespace cairn::server
