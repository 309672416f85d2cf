// A member of a numbered set (--member-set-size): connects SetJoiner to the disk, the peer port and the node.
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/server.h"

namespace cairn::server {

absl::Status Server::StartInSet(SetStart start) {
  const absl::StatusOr<std::optional<storage::Identity>> stored = storage::PeekIdentity(options_.data_dir);
  if (!stored.ok()) {
    return {stored.status().code(), absl::StrCat("cannot open the data directory ", options_.data_dir, ": ",
                                                 stored.status().message())};
  }
  identity_ = stored->value_or(storage::Identity());
  if (stored->has_value()) {
    if (absl::Status opened = OpenStorage(); !opened.ok()) return opened;
  }
  if (start == SetStart::kRemoved) {
    log_.Warn(
        "this member has been removed, and waits to be stopped; at its next start it drops its data and "
        "joins again",
        {});
    return WaitInSet();
  }
  set_joiner_ = std::make_unique<SetJoiner>(options_.member_set.value_or(MemberSet()), loop_,
                                            static_cast<SetJoiner::Host&>(*this));
  const OwnDirectory own = DescribeDirectory();
  if (start == SetStart::kRejoin || !own.answer.has_data()) return WaitInSet();
  MemberInfo& self = known_members_.emplace_back();
  self.id = identity_.member_id;
  self.name = options_.name;
  self.peer_urls = {options_.initial_advertise_peer_urls.front().ToString()};
  if (own.is_founder) FoundCluster(FoundersIdentity().value_or(ClusterIdentity()));
  // The member's own state may say that it has been removed.
  return absl::IsUnauthenticated(CheckState()) ? WaitInSet() : Run();
}

absl::Status Server::WaitInSet() {
  TransportOptions options;
  options.tls = tls_.peers();
  transport_ = std::make_unique<Transport>(options, loop_, random_, log_);
  if (absl::Status bound = BindPeerPorts(*transport_); !bound.ok()) return bound;
  transport_->AnswerSet([this](const internal::SetQuery&) { return DescribeDirectory().answer; });
  transport_->Start(/*events=*/nullptr, [] { return internal::MemberAnswer(); });
  if (set_joiner_ != nullptr) log_.Info("looking for the cluster of this set", {{"name", options_.name}});
  return absl::OkStatus();
}

void Server::AnswerSetWhileRunning() {
  set_admission_ = std::make_unique<SetAdmission>(
      options_.member_set.value_or(MemberSet()), *node_, random_,
      [this](const internal::MemberChange& change) {
        log_.Info(change.replaces() == 0 ? "added a member of the set"
                                         : "added a member in place of one that has lost its data",
                  {{"peer_url", change.peer_urls(0)}, {"id", FormatId(change.member_id())}});
      });
  transport_->AnswerSet([this](const internal::SetQuery& query) { return set_admission_->Answer(query); });
}

std::optional<ClusterIdentity> Server::FoundersIdentity() const {
  absl::StatusOr<ClusterIdentity> founders =
      MakeClusterIdentity(options_.initial_cluster, options_.initial_cluster_token, options_.name);
  if (!founders.ok()) return std::nullopt;  // This member is outside the set.
  return *std::move(founders);
}

OwnDirectory Server::DescribeDirectory() {
  OwnDirectory own;
  const std::optional<ClusterIdentity> founders = FoundersIdentity();
  own.is_founder =
      founders && founders->cluster_id == identity_.cluster_id && founders->self == identity_.member_id;
  own.incarnation = identity_.incarnation_id;
  if (set_admission_ != nullptr) {
    own.answer = set_admission_->Answer({});
    return own;
  }
  own.answer.set_has_data(storage_.directory != nullptr && !storage_.IsUnused());
  own.answer.set_cluster_id(identity_.cluster_id);
  own.answer.set_member_id(identity_.member_id.value());
  return own;
}

std::optional<absl::Duration> Server::TimeWithoutLeader() {
  if (node_ == nullptr) return std::nullopt;
  return node_->TimeWithoutLeader();
}

void Server::AskMember(size_t number, const internal::SetQuery& query, Answered done) {
  TransportOptions options;
  options.tls = tls_.peers();
  set_inquiries_[number] = std::make_unique<MemberInquiry>(
      loop_, options, options_.member_set.value_or(MemberSet()).PeerUrlOf(number), set_rounds_[number]++,
      query, std::move(done));
}

void Server::BeginAs(const SetStep& step) {
  if (stopping_) return;
  if (step.kind == SetStep::Kind::kFound) {
    FoundCluster(FoundersIdentity().value_or(ClusterIdentity()));
  } else {
    if (DescribeDirectory().answer.has_data())
      log_.Warn("dropping the data of a removed member",
                {{"member", FormatId(identity_.member_id.value())}, {"data_dir", options_.data_dir}});
    identity_.cluster_id = step.cluster.cluster_id();
    identity_.member_id = raft::NodeId(step.member_id);
    known_members_.clear();
    for (const internal::SetMember& row : step.cluster.members()) {
      if (row.removed()) continue;
      MemberInfo& member = known_members_.emplace_back();
      member.id = raft::NodeId(row.id());
      member.name = row.name();
      member.peer_urls.assign(row.peer_urls().begin(), row.peer_urls().end());
      member.is_learner = row.learner();
    }
  }
  transport_.reset();
  const absl::Status status = Run();
  if (status.ok()) return;
  log_.Error("cannot start", {{"reason", status}});
  End(status);
}

void Server::Restart(SetStart start, const std::string& reason) {
  if (stopping_) return;
  log_.Warn("restarting", {{"reason", reason}});
  next_start_ = start;
  Shutdown();
}

void Server::ReportWait(const SetStep& step) {
  log_.Log(step.needs_operator ? LogLevel::kError : LogLevel::kInfo,
           step.needs_operator ? "the set needs an operator" : "waiting for a place in the set",
           {{"reason", step.reason}});
}

}  // namespace cairn::server
