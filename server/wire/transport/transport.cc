#include "server/wire/transport/transport.h"

#include <algorithm>
#include <utility>

#include "server/wire/transport/peer_link.h"
#include "server/wire/transport/peer_listener.h"

namespace cairn::server {

Transport::Transport(const TransportOptions& options, AsioLoop& loop, Random& random, Logger& log)
    : options_(options),
      loop_(loop),
      log_(log),
      handshake_(options.cluster_id, options.self, options.start, loop),
      context_(new TransportContext{loop, random, log, handshake_, options_}),
      listener_(std::make_shared<PeerListener>(*context_)) {}

Transport::~Transport() { Stop(); }

absl::StatusOr<uint16_t> Transport::Listen(const Url& url, bool v6_only, bool allows_plain) {
  return listener_->Listen(url, v6_only, allows_plain);
}

void Transport::Start(NetEvents* events, std::function<internal::MemberAnswer()> describe_members) {
  events_ = events;
  handshake_.SetJudge(
      [events](raft::NodeId member, const PeerStart& shown) { return events->JudgePeer(member, shown); });
  listener_->Start(
      [this](const internal::Hello& hello, std::shared_ptr<PeerConnection> connection) {
        OnCaller(hello, std::move(connection));
      },
      std::move(describe_members));
  std::vector<ClusterMember> waiting;
  for (const auto& [id, link] : links_) waiting.push_back(link->peer());
  links_.clear();
  for (ClusterMember& peer : waiting) AddLink(std::move(peer));
}

void Transport::AnswerSet(std::function<internal::SetAnswer(const internal::SetQuery&)> answer) {
  listener_->AnswerSet(std::move(answer));
}

void Transport::Stop() {
  *running_ = false;
  listener_->Stop();
  for (const auto& [id, link] : links_) link->Stop();
}

bool Transport::Send(raft::NodeId to, PeerBatch batch) {
  const auto link = links_.find(to);
  return link != links_.end() && link->second->Send(batch);
}

void Transport::SetPeers(std::vector<PeerAddress> peers, std::vector<raft::NodeId> removed) {
  handshake_.SetPeers(peers, removed);
  if (!*running_) return;
  std::set<raft::NodeId> listed;
  for (const PeerAddress& peer : peers) {
    if (peer.id == options_.self) continue;
    const std::string name = peer.name.empty() ? FormatId(peer.id.value()) : peer.name;
    ClusterMember member{peer.id, name, UrlsOf(peer.peer_urls, peer.id)};
    if (member.peer_urls.empty()) continue;
    listed.insert(peer.id);
    if (const auto found = links_.find(peer.id); found != links_.end()) {
      PeerLink& link = *found->second;
      const std::optional<PeerStart> shown = link.shown();
      const bool wrong_directory =
          shown.has_value() && ((peer.incarnation != 0 && shown->incarnation != peer.incarnation) ||
                                !events_->JudgePeer(peer.id, *shown).ok());
      if (link.peer().peer_urls == member.peer_urls && !wrong_directory) {
        link.set_name(name);
        continue;
      }
      DropLink(peer.id);
    }
    AddLink(std::move(member));
  }
  std::vector<raft::NodeId> gone;
  for (const auto& [id, link] : links_) {
    // One that is not listed has called by itself: it stays, unless it was a member once.
    const bool called = !listed.contains(id) && !listed_.contains(id);
    const bool was_removed = std::find(removed.begin(), removed.end(), id) != removed.end();
    if (!listed.contains(id) && (!called || was_removed)) gone.push_back(id);
  }
  for (raft::NodeId id : gone) DropLink(id);
  listed_ = std::move(listed);
}

TransportStats Transport::stats() const {
  TransportStats stats;
  for (const auto& [id, link] : links_) stats.peers[id] = link->traffic();
  stats.late_heartbeats = late_heartbeats_of_dropped_;
  for (const auto& [id, traffic] : stats.peers) stats.late_heartbeats += traffic.late_heartbeats;
  stats.refused = listener_->refused();
  stats.refused[static_cast<size_t>(PeerRefusal::kUnlisted)] += unlisted_refused_;
  return stats;
}

std::vector<Url> Transport::UrlsOf(const std::vector<std::string>& texts, raft::NodeId id) {
  std::vector<Url> urls;
  for (const std::string& text : texts) {
    const absl::StatusOr<Url> url = ParseUrl(text);
    if (url.ok()) {
      urls.push_back(*url);
    } else {
      log_.Warn("a peer address that makes no sense",
                {{"id", FormatId(id.value())}, {"reason", url.status()}});
    }
  }
  std::sort(urls.begin(), urls.end());
  return urls;
}

std::shared_ptr<PeerLink> Transport::AddLink(ClusterMember peer) {
  const raft::NodeId id = peer.id;
  auto link = std::make_shared<PeerLink>(*context_, std::move(peer), events_);
  links_[id] = link;
  if (events_ != nullptr) link->Start();
  return link;
}

void Transport::DropLink(raft::NodeId id) {
  const auto found = links_.find(id);
  const std::shared_ptr<PeerLink> link = std::move(found->second);
  links_.erase(found);
  const bool was_up = link->up();
  late_heartbeats_of_dropped_ += link->traffic().late_heartbeats;
  link->Stop();
  // A turn later, since it may be this very link that brought the news: it must outlive its own call.
  loop_.Post([this, id, was_up, link, running = running_] {
    if (was_up && *running) events_->OnPeerDown(id);
  });
}

size_t Transport::UnlistedCount() const {
  return static_cast<size_t>(std::count_if(
      links_.begin(), links_.end(), [this](const auto& link) { return !listed_.contains(link.first); }));
}

void Transport::OnCaller(const internal::Hello& hello, std::shared_ptr<PeerConnection> connection) {
  const raft::NodeId caller(hello.member_id());
  auto found = links_.find(caller);
  if (found == links_.end()) {
    ClusterMember member{caller, FormatId(caller.value()),
                         UrlsOf({hello.peer_urls().begin(), hello.peer_urls().end()}, caller)};
    if (member.peer_urls.empty() || UnlistedCount() >= options_.max_unlisted_members) {
      ++unlisted_refused_;
      return connection->Close();
    }
    log_.Info("called by a member that this one has not heard of yet", {{"id", FormatId(caller.value())}});
    AddLink(std::move(member));
    found = links_.find(caller);
  }
  found->second->TakeIncoming(std::move(connection), StartIn(hello));
}

}  // namespace cairn::server
