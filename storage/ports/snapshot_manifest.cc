#include "storage/ports/snapshot_manifest.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace cairn::storage {
namespace {

constexpr size_t kMaxNameBytes = 128;

void FillIds(const std::vector<raft::NodeId>& from, google::protobuf::RepeatedField<uint64_t>* to) {
  for (raft::NodeId id : from) to->Add(id.value());
}

std::vector<raft::NodeId> Ids(const google::protobuf::RepeatedField<uint64_t>& from) {
  std::vector<raft::NodeId> ids;
  ids.reserve(static_cast<size_t>(from.size()));
  for (uint64_t id : from) ids.emplace_back(id);
  return ids;
}

}  // namespace

bool IsFileName(const std::string& name) {
  if (name.empty() || name.size() > kMaxNameBytes || name == "." || name == "..") return false;
  return std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  });
}

internal::SnapshotManifest ToProto(const SnapshotManifest& manifest) {
  internal::SnapshotManifest out;
  const bool names_level = manifest.level > Level::kFirstRelease;
  out.set_format(names_level ? kSnapshotFormat : 1);
  if (names_level) out.set_level(NumberOf(manifest.level));
  out.set_id(manifest.id);
  out.set_cluster_id(manifest.cluster_id);
  out.set_index(manifest.meta.index.value());
  out.set_term(manifest.meta.term.value());
  const raft::Configuration& configuration = manifest.meta.configuration;
  FillIds(configuration.voters, out.mutable_configuration()->mutable_voters());
  FillIds(configuration.voters_outgoing, out.mutable_configuration()->mutable_voters_outgoing());
  FillIds(configuration.learners, out.mutable_configuration()->mutable_learners());
  for (const raft::Incarnation& incarnation : configuration.incarnations) {
    auto* added = out.mutable_configuration()->add_incarnations();
    added->set_member_id(incarnation.id.value());
    added->set_incarnation(incarnation.value);
  }
  out.set_state_hash(manifest.state_hash);
  out.set_revision(manifest.revision.value());
  out.set_compact_revision(manifest.compact_revision.value());
  for (const SnapshotFile& file : manifest.files) {
    auto* added = out.add_files();
    added->set_name(file.name);
    added->set_bytes(file.bytes);
    added->set_checksum(file.checksum);
  }
  return out;
}

absl::StatusOr<SnapshotManifest> FromProto(const internal::SnapshotManifest& manifest) {
  if (manifest.format() == 0 || manifest.format() > kSnapshotFormat) {
    return absl::FailedPreconditionError(absl::StrCat("a snapshot of format ", manifest.format(),
                                                      ", this version reads up to ", kSnapshotFormat,
                                                      ": use the version of cairn that made it"));
  }
  SnapshotManifest out;
  out.level = std::max(static_cast<Level>(manifest.level()), Level::kFirstRelease);
  if (absl::Status known = CheckLevelIsKnown("the snapshot", {out.level, ""}); !known.ok()) return known;
  out.id = manifest.id();
  out.cluster_id = manifest.cluster_id();
  out.meta.index = raft::LogIndex(manifest.index());
  out.meta.term = raft::Term(manifest.term());
  raft::Configuration& configuration = out.meta.configuration;
  configuration.voters = Ids(manifest.configuration().voters());
  configuration.voters_outgoing = Ids(manifest.configuration().voters_outgoing());
  configuration.learners = Ids(manifest.configuration().learners());
  for (const internal::IncarnationOf& incarnation : manifest.configuration().incarnations()) {
    configuration.incarnations.push_back({raft::NodeId(incarnation.member_id()), incarnation.incarnation()});
  }
  out.state_hash = manifest.state_hash();
  out.revision = Revision(manifest.revision());
  out.compact_revision = Revision(manifest.compact_revision());
  for (const internal::SnapshotManifest::File& file : manifest.files()) {
    if (!IsFileName(file.name())) {
      return absl::InvalidArgumentError("a snapshot's file with a name that is none: it is damaged");
    }
    if (!out.files.empty() && out.files.back().name >= file.name()) {
      return absl::InvalidArgumentError(
          absl::StrCat("a snapshot's file ", file.name(), " out of order: it is damaged"));
    }
    out.files.push_back({file.name(), file.bytes(), file.checksum()});
  }
  return out;
}

}  // namespace cairn::storage
