#include "server/core/node/state_hashes.h"

#include <algorithm>
#include <functional>
#include <tuple>

namespace cairn::server {

bool StateHashes::votes(raft::NodeId id) const {
  return std::find(voters_.begin(), voters_.end(), id) != voters_.end();
}

void StateHashes::NoteOwn(raft::LogIndex index, uint64_t hash) {
  own_[index] = hash;
  if (own_.size() > kKept) own_.erase(own_.begin());
  Send(index);
}

void StateHashes::Send(raft::LogIndex index) {
  unsent_.insert(index);
  if (unsent_.size() > kSent) unsent_.erase(unsent_.begin());
}

void StateHashes::Record(Hashes hashes, Hashes every) {
  bool noted = !hashes.empty();
  for (const auto& [index, hash] : hashes) NoteOwn(index, hash);
  for (const auto& [index, hash] : every) {
    recent_.emplace_back(index, hash);
    if (recent_.size() > kRecalled) recent_.pop_front();
    while (!awaited_.empty() && *awaited_.begin() <= index) {
      if (*awaited_.begin() == index && !own_.contains(index)) {
        NoteOwn(index, hash);
        noted = true;
      }
      awaited_.erase(awaited_.begin());
    }
  }
  if (noted) Judge();
}

std::optional<uint64_t> StateHashes::Computed(raft::LogIndex index) const {
  if (const auto own = own_.find(index); own != own_.end()) return own->second;
  if (recent_.empty() || index < recent_.front().first || index > recent_.back().first) return std::nullopt;
  return recent_[index - recent_.front().first].second;
}

void StateHashes::Recall(raft::LogIndex index) {
  if (own_.contains(index)) return;
  if (const std::optional<uint64_t> hash = Computed(index)) {
    NoteOwn(index, *hash);
  } else if (recent_.empty() || index > recent_.back().first) {
    awaited_.insert(index);
    if (awaited_.size() > kKept) awaited_.erase(awaited_.begin());
  }
}

void StateHashes::Report(raft::NodeId from, std::span<const StateHash> hashes) {
  if (hashes.empty() || from == self_ || !votes(from)) return;
  Chain& chain = others_[from];
  for (const StateHash& report : hashes) {
    if (report.index.value() == 0) continue;
    chain[report.index] = {report.hash, report.copied_at};
    if (chain.size() > kKept) chain.erase(chain.begin());
    Recall(report.index);
    // It is in doubt, and waits for the word of those who are not.
    const bool asks = report.copied_at != raft::LogIndex() && copied_at_ == raft::LogIndex();
    if (asks && own_.contains(report.index)) Send(report.index);
  }
  Judge();
}

void StateHashes::SetVoters(std::vector<raft::NodeId> voters) {
  if (voters == voters_) return;
  voters_ = std::move(voters);
  std::erase_if(others_, [this](const auto& other) { return !votes(other.first); });
  Judge();
}

void StateHashes::Gives(raft::LogIndex index, uint64_t hash) {
  if (own_.contains(index)) return;
  NoteOwn(index, hash);
  Judge();
}

void StateHashes::StateReplaced(raft::NodeId from, raft::LogIndex index, uint64_t hash) {
  const bool in_doubt = copied_at_ != raft::LogIndex() || Computed(index) != hash;
  own_.clear();
  unsent_.clear();
  recent_.clear();
  copied_at_ = in_doubt ? index : raft::LogIndex();
  copied_from_ = from;
  NoteOwn(index, hash);
  Judge();
}

std::vector<StateHash> StateHashes::Newest() const {
  std::vector<StateHash> newest;
  for (auto at = own_.rbegin(); at != own_.rend() && newest.size() < kSent; ++at) {
    newest.push_back({at->first, at->second, copied_at_});
  }
  std::reverse(newest.begin(), newest.end());
  return newest;
}

std::vector<StateHash> StateHashes::TakeUnsent() {
  std::vector<StateHash> unsent;
  for (raft::LogIndex index : unsent_) {
    const auto own = own_.find(index);
    if (own != own_.end()) unsent.push_back({index, own->second, copied_at_});
  }
  unsent_.clear();
  return unsent;
}

StateHashes::Relation StateHashes::RelationTo(raft::NodeId voter, raft::LogIndex* at) const {
  const auto other = others_.find(voter);
  if (other == others_.end()) return Relation::kUnknown;
  for (auto report = other->second.rbegin(); report != other->second.rend(); ++report) {
    const auto own = own_.find(report->first);
    if (own == own_.end()) continue;
    *at = report->first;
    return own->second == report->second.hash ? Relation::kEqual : Relation::kDiffers;
  }
  return Relation::kUnknown;
}

void StateHashes::Judge() {
  verdict_ = Verdict::kSound;
  differs_at_ = raft::LogIndex();
  diverged_.clear();
  ConfirmCopies();
  std::vector<raft::LogIndex> equal_at;  // up to where each vote was seen to agree with this member
  raft::LogIndex decided_at;  // whoever differs does so at this index at the latest, each at its first
  if (votes(self_) && !own_.empty() && copied_at_ <= confirmed_) equal_at.push_back(own_.rbegin()->first);
  for (raft::NodeId voter : voters_) {
    if (voter == self_) continue;
    raft::LogIndex at;
    switch (RelationTo(voter, &at)) {
      case Relation::kUnknown:
        break;
      case Relation::kEqual: {
        Chain& chain = others_.at(voter);
        if (Counts(chain.at(at))) equal_at.push_back(at);
        // It was rebuilt, if it ever differed before.
        chain.erase(chain.begin(), chain.find(at));
        break;
      }
      case Relation::kDiffers:
        diverged_.push_back(voter);
        decided_at = std::max(decided_at, FirstDifference(voter));
        break;
    }
  }
  if (equal_at.size() >= majority()) {
    std::sort(equal_at.begin(), equal_at.end(), std::greater<>());
    const raft::LogIndex agreed = equal_at[majority() - 1];
    agreed_ = std::max(agreed_, agreed);
    // Who agreed before others began to differ has not said yet on whose side it is.
    if (agreed >= decided_at) return;
  }
  if (diverged_.empty()) return;

  for (const auto& [index, own] : own_) {
    const Verdict here = JudgeAt(index, own);
    if (here == Verdict::kSound) continue;
    if (differs_at_.value() == 0) differs_at_ = index;
    // What was heard at another index may decide what this one leaves open.
    verdict_ = std::max(verdict_, here);
  }
  // Who of them is right is just what is not known, or this member is the one.
  if (verdict_ != Verdict::kSound) diverged_.clear();
}

raft::LogIndex StateHashes::FirstDifference(raft::NodeId voter) const {
  for (const auto& [index, said] : others_.at(voter)) {
    const auto own = own_.find(index);
    if (own != own_.end() && own->second != said.hash) return index;
  }
  return raft::LogIndex();
}

void StateHashes::ConfirmCopies() {
  if (voters_.empty()) return;  // not known yet
  const auto in_doubt = [this] {
    return copied_at_ > confirmed_ || std::any_of(others_.begin(), others_.end(), [this](const auto& other) {
             return !other.second.empty() && !Counts(other.second.rbegin()->second);
           });
  };
  // The vote that one gets back may be the one that another lacks.
  for (bool more = true; more && in_doubt();) {
    more = false;
    for (auto own = own_.rbegin(); !more && own != own_.rend() && own->first > confirmed_; ++own) {
      const Tally tally = Count(own->first);
      more = tally.alike >= majority() || (tally.heard == voters_.size() && tally.unanimous);
      if (more) confirmed_ = own->first;
    }
  }
  if (copied_at_ <= confirmed_) copied_at_ = raft::LogIndex();
}

// Where it was copied a copy says what its giver computed, which may have been restarted since and not know
// it any more.
bool StateHashes::OwnCounts(raft::LogIndex index) const {
  if (copied_at_ <= confirmed_) return true;
  const auto giver = others_.find(copied_from_);
  return index == copied_at_ && votes(copied_from_) &&
         (giver == others_.end() || !giver->second.contains(index));
}

StateHashes::Tally StateHashes::Count(raft::LogIndex index) const {
  Tally tally;
  std::map<uint64_t, size_t> groups;
  const auto add = [&](uint64_t hash, bool counts) {
    if (tally.heard++ == 0) tally.hash = hash;
    if (hash != tally.hash) tally.unanimous = false;
    if (counts) ++groups[hash];
  };
  const auto own = own_.find(index);
  if (votes(self_) && own != own_.end()) add(own->second, OwnCounts(index));
  for (const auto& [voter, chain] : others_) {
    const auto report = chain.find(index);
    if (report != chain.end()) add(report->second.hash, Counts(report->second));
  }
  for (const auto& [hash, members] : groups) {
    if (members > tally.alike) std::tie(tally.hash, tally.alike) = std::tie(hash, members);
  }
  return tally;
}

StateHashes::Verdict StateHashes::JudgeAt(raft::LogIndex index, uint64_t own) const {
  const Tally tally = Count(index);
  if (tally.heard == 0 || (tally.unanimous && tally.hash == own)) return Verdict::kSound;
  if (tally.alike >= majority()) return tally.hash == own ? Verdict::kSound : Verdict::kMinority;
  const size_t unheard = voters_.size() - tally.heard;
  return tally.alike + unheard < majority() ? Verdict::kNoMajority : Verdict::kDisputed;
}

}  // namespace cairn::server
