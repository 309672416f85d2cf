#include "server/wire/peer_book/peer_book.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

// A caller may name hundreds of addresses, and each attempt can take seconds.
constexpr size_t kMaxNamedUrls = 16;

void AddMissingUrls(const PeerBook::Urls& more, PeerBook::Urls* urls) {
  for (const std::string& url : more) {
    if (!url.empty() && std::ranges::find(*urls, url) == urls->end()) urls->push_back(url);
  }
}

bool IsHttps(const std::string& url) { return url.starts_with("https:"); }

}  // namespace

std::vector<raft::NodeId> PeerBook::SetPeers(const std::vector<PeerAddress>& peers,
                                             const std::vector<raft::NodeId>& removed,
                                             absl::FunctionRef<Link(raft::NodeId)> link_of) {
  removed_ = {removed.begin(), removed.end()};
  std::vector<raft::NodeId> hang_up;
  std::set<raft::NodeId> listed;
  for (const PeerAddress& row : peers) {
    if (row.id == self_) {
      own_in_table_ = row.peer_urls;
      continue;
    }
    listed.insert(row.id);
    const auto [peer, is_new] = peers_.try_emplace(row.id);
    if (Update(peer->second, row, link_of(row.id)) && !is_new) hang_up.push_back(row.id);
  }
  for (const raft::NodeId id : Ids()) {
    if (listed.contains(id)) continue;
    Peer& peer = peers_.at(id);
    // A new member replays tables that are older than its leader. It must stay connected to that leader.
    if (removed_.contains(id) || (peer.listed && !link_of(id).shown.has_value())) {
      peers_.erase(id);
      hang_up.push_back(id);
      continue;
    }
    peer.listed = false;
    peer.incarnation = 0;
    ForgetTableUrls(peer);
  }
  return hang_up;
}

bool PeerBook::Update(Peer& peer, const PeerAddress& row, const Link& link) const {
  peer.name = row.name;
  peer.listed = true;
  peer.incarnation = row.incarnation;
  peer.proposed = row.proposed_urls;
  Urls urls = row.peer_urls;
  std::ranges::sort(urls);
  const bool moved = !urls.empty() && urls != peer.urls;
  // The table drops a member's addresses at its removal, but Raft needs its vote to finish that removal.
  if (urls.empty()) ForgetTableUrls(peer);
  if (moved) {
    peer.urls = std::move(urls);
    peer.next = 0;
  }
  if (link.shown.has_value()) {
    if (row.incarnation != 0 && link.shown->incarnation != row.incarnation) return true;
    if (judge_ != nullptr && !judge_(row.id, *link.shown).ok()) return true;
  }
  // A working link outlasts a change of the address, which may be outdated or mistyped. A move to TLS ends
  // it, so that the https address is tried first.
  const bool needs_tls = !IsHttps(peer.answered_at) && std::ranges::all_of(peer.urls, IsHttps);
  return moved && (!link.up || needs_tls);
}

void PeerBook::ForgetTableUrls(Peer& peer) { AddMissingUrls(std::exchange(peer.urls, {}), &peer.named); }

std::vector<raft::NodeId> PeerBook::SetDoubt(bool doubt) {
  const bool begins = doubt && !doubt_;
  doubt_ = doubt;
  std::vector<raft::NodeId> more;
  for (const auto& [id, peer] : peers_) {
    if (begins && ChoicesFor(peer).size() > peer.urls.size()) more.push_back(id);
  }
  return more;
}

std::vector<raft::NodeId> PeerBook::Ids() const {
  std::vector<raft::NodeId> ids;
  ids.reserve(peers_.size());
  for (const auto& [id, peer] : peers_) ids.push_back(id);
  return ids;
}

std::string PeerBook::NameOf(raft::NodeId id) const {
  const auto peer = peers_.find(id);
  return peer == peers_.end() || peer->second.name.empty() ? FormatId(id.value()) : peer->second.name;
}

PeerBook::Urls PeerBook::OwnUrls() const {
  Urls urls = advertised_;
  AddMissingUrls(own_in_table_, &urls);
  return urls;
}

absl::Status PeerBook::Check(raft::NodeId id, const PeerStart& shown, bool names_urls) const {
  const std::string text = FormatId(id.value());
  if (removed_.contains(id)) {
    return absl::PermissionDeniedError(absl::StrCat("member ", text,
                                                    " has been removed from the cluster: its data directory "
                                                    "is of no more use; add a new member in its place"));
  }
  const auto peer = peers_.find(id);
  if (peer == peers_.end() && !names_urls) {
    return absl::FailedPreconditionError(
        absl::StrCat("unknown member: ", text, " is not one of this cluster's members"));
  }
  // The judge comes first, because it may be certain where the check below sees only a mismatch.
  if (judge_ != nullptr) {
    if (absl::Status judged = judge_(id, shown); !judged.ok()) return judged;
  }
  const uint64_t recorded = peer == peers_.end() ? 0 : peer->second.incarnation;
  if (recorded == 0 || recorded == shown.incarnation) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("member ", NameOf(id), " (", text, ") comes with another data directory (",
                   FormatId(shown.incarnation), ", recorded is ", FormatId(recorded),
                   "): it has forgotten its votes and must not vote again; give it its old data directory "
                   "back, or put a new member in its place: cairn member replace ",
                   text));
}

// The certificate of one machine must not pass for another member while the table is known to be current.
bool PeerBook::CertificateFits(raft::NodeId id, const Urls& named,
                               absl::FunctionRef<bool(const std::string& url)> fits) const {
  const auto peer = peers_.find(id);
  if (peer != peers_.end() && std::ranges::any_of(ChoicesFor(peer->second), fits)) return true;
  return (peer == peers_.end() || Doubts(peer->second)) && std::ranges::any_of(named, fits);
}

bool PeerBook::OnCalled(raft::NodeId id, Urls named) {
  if (!Has(id)) {
    const auto unlisted = std::ranges::count_if(peers_, [](const auto& peer) { return !peer.second.listed; });
    if (named.empty() || static_cast<size_t>(unlisted) >= max_unlisted_) return false;
  }
  named.resize(std::min(named.size(), kMaxNamedUrls));
  if (!named.empty()) peers_[id].named = std::move(named);
  return true;
}

void PeerBook::OnCallEnded(raft::NodeId id) {
  const auto peer = peers_.find(id);
  // The peer's next process may have other settings, such as https instead of http.
  if (peer != peers_.end() && !peer->second.urls.empty()) peer->second.named.clear();
}

PeerBook::Urls PeerBook::ChoicesFor(const Peer& peer) const {
  Urls choices = peer.urls;
  if (!Doubts(peer)) return choices;
  AddMissingUrls(peer.named, &choices);
  AddMissingUrls(peer.proposed, &choices);
  AddMissingUrls({peer.answered_at}, &choices);
  return choices;
}

std::optional<PeerBook::Address> PeerBook::NextAddress(raft::NodeId id) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return std::nullopt;
  Peer& peer = found->second;
  Urls choices = ChoicesFor(peer);
  if (choices.empty()) return std::nullopt;
  if (peer.next >= choices.size()) {
    peer.next = 0;
    ++peer.round;
  }
  return Address{std::move(choices[peer.next++]), choices.size(), peer.round};
}

void PeerBook::OnAnswered(raft::NodeId id, const std::string& url) {
  Peer& peer = peers_.at(id);
  peer.answered_at = url;
  peer.next = 0;
}

bool PeerBook::IsOffTable(raft::NodeId id, const std::string& url) const {
  const Urls& urls = peers_.at(id).urls;
  return !urls.empty() && std::ranges::find(urls, url) == urls.end();
}

bool PeerBook::ListsPlainUrls() const {
  const auto has_plain = [](const auto& peer) { return !std::ranges::all_of(peer.second.urls, IsHttps); };
  return !std::ranges::all_of(own_in_table_, IsHttps) || std::ranges::any_of(peers_, has_plain);
}

}  // namespace cairn::server
