#include "client/agent/pool/peer_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/snapshot_envelope.h"

namespace cairn::agent {
namespace {

constexpr size_t kRememberedPeers = 32;
constexpr client::SnapshotFormat kPeersFormat{"CAIRNGPE", 1, "list of peers"};

}  // namespace

PeerFile::PeerFile(AgentLog& log, const std::string& snapshot_dir)
    : log_(log), path_(snapshot_dir.empty() ? "" : snapshot_dir + "/peers.gossip") {}

gossip::Remembered PeerFile::Load(const std::set<std::string>& join) {
  if (path_.empty()) return {};
  const absl::StatusOr<client::SnapshotEnvelope> file = client::ReadSnapshotEnvelope(path_, kPeersFormat, "");
  if (!file.ok()) {
    if (!absl::IsNotFound(file.status()))
      log_.Warn("the list of peers cannot be read, and will be written again", {{"file", path_}});
    return {};
  }
  saved_ = file->content;
  gossip::Remembered peers;
  bool has_count = false;
  bool had_join = false;
  bool shares_join = false;
  for (absl::string_view line : absl::StrSplit(saved_, '\n', absl::SkipEmpty())) {
    if (absl::ConsumePrefix(&line, "peers ")) {
      has_count = absl::SimpleAtoi(line, &peers.peer_count);
    } else if (absl::ConsumePrefix(&line, "join ")) {
      had_join = true;
      shares_join |= join.contains(std::string(line));
    } else {
      peers.ids.emplace_back(line);
    }
  }
  // A file of format version 8 has only the addresses, also those of agents that have left.
  if (!has_count) return {peers.ids, std::min<size_t>(peers.ids.size(), 1)};
  if (shares_join || (!had_join && join.empty())) return peers;
  log_.Info("join has changed, so the agent forgets the peers of its last run");
  return {};
}

bool PeerFile::Save(const gossip::Remembered& peers, const std::set<std::string>& join) {
  std::string content = absl::StrCat("peers ", peers.peer_count);
  for (const std::string& address : join) absl::StrAppend(&content, "\njoin ", address);
  for (const std::string& id : peers.ids) absl::StrAppend(&content, "\n", id);
  if (path_.empty() || content == saved_ || (saved_.empty() && peers.ids.empty())) return true;
  const absl::Status written = client::WriteSnapshotEnvelope(path_, kPeersFormat, {absl::Now(), "", content});
  if (written.ok()) {
    saved_ = std::move(content);
  } else {
    log_.Warn("the list of peers cannot be written", {{"error", written}});
  }
  return written.ok();
}

gossip::Remembered PeersToRemember(const gossip::Node& node) {
  const gossip::Table& table = node.table();
  gossip::Remembered peers;
  // Lost peers fill the free places, because they may return while this agent is down.
  for (const bool counts : {true, false}) {
    table.ForEach([&](const gossip::Member& member) {
      if (&member == &table.self() || member.state == gossip::LEFT) return;
      if ((member.IsLive() || node.Holds(member)) != counts) return;
      if (counts) ++peers.peer_count;
      if (peers.ids.size() < kRememberedPeers) peers.ids.push_back(member.id);
    });
  }
  // An agent that is alone with dead peers may be the one that is cut off.
  if (peers.peer_count == 0 && !peers.ids.empty()) peers.peer_count = 1;
  std::ranges::sort(peers.ids);
  return peers;
}

}  // namespace cairn::agent
