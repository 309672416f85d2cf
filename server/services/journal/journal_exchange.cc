#include "server/services/journal/journal_exchange.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace cairn::server {
namespace {

// The announcement is repeated for a member that was away, is new, or has lost its last second in a crash.
constexpr absl::Duration kAnnouncesEvery = absl::Seconds(2);
constexpr absl::Duration kAnnouncesAfter = absl::Milliseconds(20);
constexpr absl::Duration kLooksAtGapEvery = absl::Milliseconds(20);
constexpr absl::Duration kAsksForPartAfter = absl::Milliseconds(5);
constexpr absl::Duration kJournalPartTimeLimit = absl::Seconds(1);
// A part takes the loop for about two milliseconds.
constexpr size_t kJournalPartRecords = 1000;
constexpr size_t kJournalPartBytes = 256 << 10;
constexpr size_t kMostWaitingParts = 8;

internal::JournalPart PartOfPage(const JournalPage& page) {
  internal::JournalPart part;
  size_t bytes = 0;
  for (auto record = page.records.begin(); record != page.records.end() && bytes < kJournalPartBytes;
       ++record)
    bytes += (*part.add_records() = **record).event().size();
  part.set_more(page.more || std::cmp_less(part.records_size(), page.records.size()));
  return part;
}

}  // namespace

JournalExchange::JournalExchange(Kernel& kernel, MemberQueries& queries, Journal& journal,
                                 std::function<bool()> has_derived_all)
    : kernel_(kernel), queries_(queries), journal_(journal), has_derived_all_(std::move(has_derived_all)) {
  queries_.SetHandler(QueryKind::kFetchEvents, std::bind_front(&JournalExchange::Answer, this));
  queries_.SetHandler(QueryKind::kHasNewEvents, [this](std::string_view question) {
    OnAnnounced(question);
    return std::string();
  });
  journal_.AddListener([this](const JournalRecord& record, const v1::Event&) {
    if (record.source() == kernel_.self().value() && announcement_ == nullptr)
      announcement_ = kernel_.loop().After(kAnnouncesAfter, [this] { Announce(); });
  });
  TickSoon();
}

JournalExchange::~JournalExchange() {
  queries_.SetHandler(QueryKind::kFetchEvents, nullptr);
  queries_.SetHandler(QueryKind::kHasNewEvents, nullptr);
}

void JournalExchange::TickSoon() {
  tick_ = kernel_.loop().After(kLooksAtGapEvery, [this] { Tick(); });
}

void JournalExchange::Tick() {
  const bool is_busy = journal_.has_gap() && kernel_.TimeWithoutLeader() < 5 * kAnnouncesEvery;
  tick_ = kernel_.loop().After(is_busy ? kLooksAtGapEvery : kAnnouncesEvery, [this] { Tick(); });
  if (!journal_.has_gap()) return Announce();
  // A member with a leader reaches a member that has applied the missing changes.
  if (round_.has_value() || !kernel_.leader() || kernel_.IsCatchingUp() || !has_derived_all_()) return;
  round_ = Round{journal_.gaps(), OtherMembers()};
  // The leader comes last, because it has the most to do, and the newest events.
  std::ranges::stable_partition(round_->members, [this](raft::NodeId id) { return id == kernel_.leader(); });
  AskNextInRound();
}

std::vector<raft::NodeId> JournalExchange::OtherMembers() const {
  std::vector<raft::NodeId> others;
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.id != kernel_.self()) others.push_back(member.id);
  }
  return others;
}

// --- Gaps ---

void JournalExchange::AskNextInRound() {
  if (!round_.has_value()) return;
  if (round_->members.empty()) {
    const bool is_filled = round_->gaps == journal_.gaps();
    round_.reset();
    return is_filled ? journal_.EndGap() : TickSoon();
  }
  const raft::NodeId member = round_->members.back();
  round_->members.pop_back();
  Fetch(member, Question(), [this] { AskNextInRound(); });
}

// --- The members' own events ---

void JournalExchange::Announce() {
  announcement_.reset();
  internal::JournalNews news;
  news.set_member_id(kernel_.self().value());
  for (const internal::JournalCursor newest = journal_.marks().ToCursor();
       const auto& mark : newest.marks()) {
    if (mark.source() != journal_.cluster_id()) *news.mutable_newest()->add_marks() = mark;
  }
  if (!news.has_newest()) return;
  for (const raft::NodeId member : OtherMembers())
    queries_.Ask(member, QueryKind::kHasNewEvents, news.SerializeAsString(), kJournalPartTimeLimit,
                 [](const absl::StatusOr<std::string>&) {});
}

void JournalExchange::OnAnnounced(std::string_view question) {
  internal::JournalNews news;
  if (journal_.has_gap() || !news.ParseFromArray(question.data(), static_cast<int>(question.size())) ||
      journal_.marks().Covers(JournalMarks(news.newest())))
    return;
  const raft::NodeId member(news.member_id());
  if (const auto [entry, is_new] = fetching_.try_emplace(member, false); !is_new) {
    entry->second = true;
    return;
  }
  kernel_.loop().Post(lifetime_.Guard([this, member] { FetchAnnounced(member); }));
}

void JournalExchange::FetchAnnounced(raft::NodeId member) {
  Fetch(member, Question(), [this, member] {
    if (std::exchange(fetching_[member], false)) return FetchAnnounced(member);
    fetching_.erase(member);
  });
}

// --- Parts ---

std::string JournalExchange::Question() const {
  JournalMarks after = journal_.has_gap() ? journal_.MarksOfCopies() : journal_.marks();
  // Without a gap, this member derives the events of the log itself.
  if (!journal_.has_gap()) after.Set(journal_.cluster_id(), {std::numeric_limits<int64_t>::max()});
  return after.ToCursor().SerializeAsString();
}

void JournalExchange::Fetch(raft::NodeId member, const std::string& question, std::function<void()> done) {
  auto take = [this, member, question, done = std::move(done)](const absl::StatusOr<std::string>& answer) {
    internal::JournalPart part;
    if (!answer.ok() || !part.ParseFromString(*answer)) return done();
    for (JournalRecord& record : *part.mutable_records()) journal_.AddCopy(std::move(record));
    const std::string next = part.is_loading() ? question : Question();
    if (!part.is_loading() && (!part.more() || next == question)) return done();
    const uint64_t pause = ++last_pause_;
    pauses_[pause] = kernel_.loop().After(kAsksForPartAfter, [this, member, next, done, pause] {
      kernel_.loop().Post(lifetime_.Guard([this, pause] { pauses_.erase(pause); }));
      Fetch(member, next, done);
    });
  };
  queries_.Ask(member, QueryKind::kFetchEvents, question, kJournalPartTimeLimit,
               lifetime_.Guard(std::move(take)));
}

std::string JournalExchange::Answer(std::string_view question) {
  internal::JournalCursor after;
  if (!after.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  const bool is_new = !parts_.contains(question);
  if (is_new) {
    // Their askers have gone.
    if (parts_.size() >= kMostWaitingParts)
      std::erase_if(parts_, [](const auto& entry) { return entry.second.has_value(); });
    parts_[std::string(question)];
    JournalQuery query{.is_forward = true, .limit = kJournalPartRecords, .after = JournalMarks(after)};
    journal_.Read(Journal::Reader::kMember, std::move(query),
                  lifetime_.Guard([this, asked = std::string(question)](const JournalPage& page) {
                    parts_[asked] = PartOfPage(page);
                  }));
  }
  const auto entry = parts_.find(question);
  if (std::optional<internal::JournalPart> part = std::exchange(entry->second, std::nullopt)) {
    parts_.erase(entry);
    if (!is_new) part->set_more(true);  // Events may have come while the part has waited.
    return part->SerializeAsString();
  }
  internal::JournalPart loading;
  loading.set_is_loading(true);
  return loading.SerializeAsString();
}

}  // namespace cairn::server
