#include "server/services/journal/journal_exchange.h"

#include <algorithm>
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

std::string MarkOfSource(const Journal& journal, uint64_t source) {
  const JournalPosition position = journal.marks().Of(source);
  internal::JournalCursor::Mark mark;
  mark.set_source(source);
  mark.set_revision(position.revision);
  mark.set_ordinal(position.ordinal);
  return mark.SerializeAsString();
}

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

// --- Events of the log ---

void JournalExchange::AskNextInRound() {
  if (!round_.has_value()) return;
  if (round_->members.empty()) {
    const bool is_filled = round_->gaps == journal_.gaps();
    round_.reset();
    return is_filled ? journal_.EndGap() : TickSoon();
  }
  const raft::NodeId member = round_->members.back();
  round_->members.pop_back();
  Fetch(member, journal_.cluster_id(), [this] { AskNextInRound(); });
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
  if (!news.ParseFromArray(question.data(), static_cast<int>(question.size()))) return;
  const raft::NodeId member(news.member_id());
  for (const auto& mark : news.newest().marks()) {
    const uint64_t source = mark.source();
    if (JournalPosition{mark.revision(), mark.ordinal()} <= journal_.marks().Of(source)) continue;
    const auto [entry, is_new] = fetching_.try_emplace(source);
    if (is_new)
      kernel_.loop().Post(lifetime_.Guard([this, member, source] { FetchAnnounced(member, source); }));
    else
      entry->second = member;
  }
}

void JournalExchange::FetchAnnounced(raft::NodeId member, uint64_t source) {
  Fetch(member, source, [this, source] {
    if (const std::optional<raft::NodeId> next = std::exchange(fetching_[source], std::nullopt))
      return FetchAnnounced(*next, source);
    fetching_.erase(source);
  });
}

// --- Parts ---

void JournalExchange::Fetch(raft::NodeId member, uint64_t source, std::function<void()> done) {
  auto take = [this, member, source, done = std::move(done)](const absl::StatusOr<std::string>& answer) {
    pauses_.erase({member, source});
    internal::JournalPart part;
    if (!answer.ok() || !part.ParseFromString(*answer)) return done();
    for (JournalRecord& record : *part.mutable_records()) journal_.AddCopy(std::move(record));
    if (!part.is_loading() && (!part.more() || part.records().empty())) return done();
    pauses_[{member, source}] = kernel_.loop().After(
        kAsksForPartAfter, [this, member, source, done] { Fetch(member, source, done); });
  };
  queries_.Ask(member, QueryKind::kFetchEvents, MarkOfSource(journal_, source), kJournalPartTimeLimit,
               lifetime_.Guard(std::move(take)));
}

std::string JournalExchange::Answer(std::string_view question) {
  internal::JournalCursor::Mark mark;
  if (!mark.ParseFromArray(question.data(), static_cast<int>(question.size())) || mark.source() == 0)
    return "";
  const bool is_new = !parts_.contains(question);
  if (is_new) {
    // Their askers have gone.
    if (parts_.size() >= kMostWaitingParts)
      std::erase_if(parts_, [](const auto& entry) { return entry.second.has_value(); });
    parts_[std::string(question)];
    JournalQuery query{.is_forward = true, .limit = kJournalPartRecords, .source = mark.source()};
    query.after.Raise(mark.source(), {mark.revision(), mark.ordinal()});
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
