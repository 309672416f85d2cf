#include "server/services/registry/instance_edit.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/instance/conventions.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "common/utf8.h"
#include "google/protobuf/util/message_differencer.h"

namespace cairn::server {
namespace {

// Spring Cloud's balancer reads the weight from this key.
constexpr char kSpringWeightKey[] = "weight";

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

std::string SummaryOfEdit(const internal::EditedFields& fields) {
  constexpr size_t kSummaryBytes = 256;
  std::vector<std::string> parts;
  for (const auto& [key, value] : fields.metadata()) parts.push_back(absl::StrCat(key, "=", value));
  if (fields.has_zone()) parts.push_back("zone=" + fields.zone());
  if (fields.has_version()) parts.push_back("version=" + fields.version());
  std::ranges::sort(parts);
  if (fields.has_weight()) parts.insert(parts.begin(), absl::StrCat("weight ", fields.weight()));
  for (const std::string& key : fields.removed_metadata()) {
    if (!registry_limits::IsPrivilegedKey(key)) parts.push_back("no " + key);
  }
  const std::string all = absl::StrJoin(parts, ", ");
  return absl::StrCat("edited (", RepairedLine(all, kSummaryBytes),
                      all.size() > kSummaryBytes ? "...)" : ")");
}

v1::Instance ComparedPartOf(v1::Instance instance) {
  KeepOwnersFields(instance);
  instance.clear_namespace_();
  for (v1::Check& check : *instance.mutable_checks()) check.clear_begin_state();
  auto& metadata = *instance.mutable_metadata();
  for (auto at = metadata.begin(); at != metadata.end();)
    at = at->first.starts_with(registry_limits::kReservedKeyPrefix) ? metadata.erase(at) : std::next(at);
  return instance;
}

}  // namespace

absl::Status CheckInstanceEdit(const v1::EditRequest& request) {
  if (request.set_metadata().size() > registry_limits::kMetadataPairs ||
      static_cast<size_t>(request.remove_metadata_size()) > registry_limits::kMetadataPairs) {
    return absl::InvalidArgumentError(absl::StrCat(
        "one edit can set and remove at most ", registry_limits::kMetadataPairs, " keys of metadata each"));
  }
  absl::Status status = CheckNumber("weight", request.weight(), 0, registry_limits::kMaxWeight);
  status.Update(CheckNote(request.note()));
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
    // While that key mirrors the weight, it changes the weight too.
    const bool is_mirror = key == kSpringWeightKey && !request.has_weight() && instance->has_weight() &&
                           metadata.contains(key) && metadata.at(key) == absl::StrCat(instance->weight());
    if (uint32_t weight = 0; is_mirror && absl::SimpleAtoi(value, &weight)) instance->set_weight(weight);
    metadata[key] = value;
    is_changed = true;
  }
  return is_changed;
}

internal::EditedFields EditedFieldsOf(const v1::Instance& own, const v1::Instance& before,
                                      const v1::Instance& after) {
  internal::EditedFields fields;
  const uint32_t own_weight = meaning::UsualWeightOf(own);
  if (meaning::UsualWeightOf(after) != own_weight) fields.set_weight(meaning::UsualWeightOf(after));
  if (after.zone() != own.zone()) fields.set_zone(after.zone());
  if (after.version() != own.version()) fields.set_version(after.version());
  const bool mirrors_weight = fields.has_weight() || meaning::UsualWeightOf(before) != own_weight;
  for (const auto& [key, value] : after.metadata()) {
    const auto own_pair = own.metadata().find(key);
    const bool is_own = own_pair != own.metadata().end() && own_pair->second == value;
    if (!is_own && !(mirrors_weight && key == kSpringWeightKey)) (*fields.mutable_metadata())[key] = value;
  }
  for (const auto& [key, value] : own.metadata()) {
    if (!after.metadata().contains(key) && !(fields.has_weight() && key == kSpringWeightKey))
      fields.add_removed_metadata(key);
  }
  std::ranges::sort(*fields.mutable_removed_metadata());
  return fields;
}

void ShowEditedFields(const internal::EditedFields& fields, v1::Instance* instance) {
  auto& metadata = *instance->mutable_metadata();
  for (const std::string& key : fields.removed_metadata()) metadata.erase(key);
  for (const auto& [key, value] : fields.metadata()) metadata[key] = value;
  if (fields.has_zone()) instance->set_zone(fields.zone());
  if (fields.has_version()) instance->set_version(fields.version());
  if (fields.has_weight()) {
    instance->set_weight(fields.weight());
    if (metadata.contains(kSpringWeightKey) || meaning::IsConsulService(*instance))
      metadata[kSpringWeightKey] = absl::StrCat(fields.weight());
  }
  for (v1::InstanceDecision& decision : *instance->mutable_decisions()) {
    if (decision.kind() == v1::InstanceDecision::KIND_EDIT) decision.set_summary(SummaryOfEdit(fields));
  }
}

bool IsSameRegistration(const v1::Instance& a, const v1::Instance& b) {
  return google::protobuf::util::MessageDifferencer::Equals(ComparedPartOf(a), ComparedPartOf(b));
}

void KeepOwnersFields(v1::Instance& instance) {
  instance.clear_ttl_s();
  instance.clear_remove_after_s();
  instance.clear_state();
  instance.clear_generation();
  instance.clear_create_revision();
  instance.clear_mod_revision();
  instance.clear_set_state();
  instance.clear_draining();
  instance.clear_expired();
  instance.clear_note();
  instance.clear_check_status();
  instance.clear_held();
  instance.clear_decisions();
  instance.DiscardUnknownFields();  // no limit counts them
}

}  // namespace cairn::server
