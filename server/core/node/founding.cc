#include "server/core/node/founding.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"
#include "proto/internal/command.pb.h"
#include "raft/conf_change.h"

namespace cairn::server {
namespace {

uint64_t IncarnationIn(const std::vector<raft::Incarnation>& list, raft::NodeId id) {
  for (const raft::Incarnation& incarnation : list) {
    if (incarnation.id == id) return incarnation.value;
  }
  return 0;
}

}  // namespace

Founding::Founding(raft::NodeId self, uint64_t incarnation, const std::vector<raft::NodeId>& members)
    : self_(self), incarnation_(incarnation) {
  for (raft::NodeId member : members) {
    if (member != self) peers_[member];
  }
}

void Founding::OnPeerUp(raft::NodeId id, uint64_t incarnation) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.said.clear();
  if (promised_ && peer.incarnation != incarnation) {
    // Others may have founded the cluster with what was promised.
    peer.up = false;
    problem_of_ = id;
    problem_ = absl::StrCat("member ", FormatId(id.value()), " comes with the data directory ",
                            FormatId(incarnation), ", it was ", FormatId(peer.incarnation),
                            " when the founding began: give it its old data directory back, or, if no member "
                            "has ever become ready, restart this one");
    return;
  }
  peer.incarnation = incarnation;
  peer.up = true;
  if (problem_of_ == id) problem_.clear();
}

void Founding::OnPeerDown(raft::NodeId id) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  found->second.up = false;
  found->second.said.clear();
}

void Founding::OnHeard(raft::NodeId from, const std::vector<raft::Incarnation>& said, bool founded) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.up) return;
  if (!founded) {
    found->second.said = said;
    return;
  }
  if (said.size() != peers_.size() + 1 || (promised_ && said != Known())) return;
  for (const auto& [id, peer] : peers_) {
    if (IncarnationIn(said, id) == 0) return;
  }
  const uint64_t own = IncarnationIn(said, self_);
  if (own != incarnation_) {
    problem_of_ = from;
    problem_ = absl::StrCat("the cluster was founded with another data directory of this member (",
                            FormatId(own), ", this one is ", FormatId(incarnation_),
                            "): give it its old data directory back, or put a new member in its place: cairn "
                            "member replace ",
                            FormatId(self_.value()));
    return;
  }
  founded_ = said;
}

std::vector<raft::Incarnation> Founding::Say() {
  if (complete()) promised_ = true;
  return Known();
}

std::optional<std::vector<raft::Incarnation>> Founding::Agreed() {
  if (founded_.has_value()) return founded_;
  if (!complete()) return std::nullopt;
  List known = Known();
  for (const auto& [id, peer] : peers_) {
    if (!peer.up || peer.said != known) return std::nullopt;
  }
  promised_ = true;
  return known;
}

std::vector<raft::NodeId> Founding::Missing() const {
  std::vector<raft::NodeId> missing;
  const List known = Known();
  for (const auto& [id, peer] : peers_) {
    if (!peer.up || (complete() && peer.said != known)) missing.push_back(id);
  }
  return missing;
}

Founding::List Founding::Known() const {
  List known = {{self_, incarnation_}};
  for (const auto& [id, peer] : peers_) {
    if (peer.incarnation != 0) known.push_back({id, peer.incarnation});
  }
  std::sort(known.begin(), known.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return known;
}

bool Founding::complete() const {
  return std::all_of(peers_.begin(), peers_.end(),
                     [](const auto& peer) { return peer.second.incarnation != 0; });
}

raft::Payload MakeFirstEntry(uint64_t cluster_id, const std::vector<MemberInfo>& members,
                             const std::vector<raft::Incarnation>& incarnations) {
  internal::CommandBatch context;
  internal::ClusterFounding& founding = *context.add_commands()->mutable_cluster_founding();
  founding.set_cluster_id(cluster_id);
  raft::ConfChange first;
  first.configuration.incarnations = incarnations;
  for (const raft::Incarnation& incarnation : incarnations) {
    first.configuration.voters.push_back(incarnation.id);
    internal::MemberRecord& record = *founding.add_members();
    record.set_member_id(incarnation.id.value());
    record.set_incarnation(incarnation.value);
    for (const MemberInfo& member : members) {
      if (member.id != incarnation.id) continue;
      // The names may differ from member to member: each says its own through the log, later.
      std::vector<std::string> urls = member.peer_urls;
      std::sort(urls.begin(), urls.end());
      for (std::string& url : urls) record.add_peer_urls(std::move(url));
    }
  }
  first.context = context.SerializeAsString();
  return raft::EncodeConfChange(first);
}

}  // namespace cairn::server
