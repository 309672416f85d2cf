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
constexpr absl::Duration kJournalPartTimeLimit = absl::Seconds(1), kLongestLoading = absl::Seconds(3);
constexpr absl::Duration kTriesToFillFor = absl::Seconds(10);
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
  const bool is_cut = std::cmp_less(part.records_size(), page.records.size());
  part.set_more(page.more || is_cut);
  part.set_has_hole(page.has_hole);
  if (!is_cut) *part.mutable_next() = page.next.ToCursor();
  return part;
}

// The other member has not applied the query's `matches` and `limit`.
JournalPage PageOfPart(const JournalQuery& query, internal::JournalPart part) {
  JournalPage page{.records = {}, .more = true, .next = query.after, .has_hole = part.has_hole()};
  for (JournalRecord& record : *part.mutable_records()) {
    if (page.records.size() == query.limit) return page;
    page.next.Raise(record);
    if (query.matches == nullptr || query.matches(record))
      page.records.push_back(std::make_shared<const JournalRecord>(std::move(record)));
  }
  page.more = part.more();
  page.next.Raise(JournalMarks(part.next()));
  return page;
}

std::string QuestionOfQuery(const JournalQuery& query) {
  internal::JournalQuestion question;
  *question.mutable_after() = query.after.ToCursor();
  question.set_lanes(query.lanes);
  question.set_since_ms(query.since_ms);
  return question.SerializeAsString();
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
  const Holes holes = round_->members.empty() ? Holes::kAccept : Holes::kRefuse;
  std::vector<raft::NodeId>& left = holes == Holes::kAccept ? round_->with_holes : round_->members;
  if (left.empty()) return EndRound();
  const raft::NodeId member = left.back();
  left.pop_back();
  Fetch(member, holes, [this](bool has_all) {
    if (round_.has_value()) round_->has_whole_copy |= has_all;
    AskNextInRound();
  });
}

void JournalExchange::EndRound() {
  const Round round = std::exchange(round_, std::nullopt).value_or(Round());
  if (round.gaps != journal_.gaps()) return TickSoon();
  // Members of the level before have no journal.
  const bool is_filled = round.has_whole_copy || OtherMembers().empty() ||
                         kernel_.store_status().level() < storage::Level::kSafeChoices;
  const absl::Duration now = kernel_.loop().Now();
  failing_since_ = failing_since_.value_or(now);
  if (!is_filled && now - *failing_since_ < kTriesToFillFor) return TickSoon();
  failing_since_.reset();
  journal_.EndGap(is_filled);
}

// --- Holes ---

void JournalExchange::ReadWithoutHole(const JournalQuery& query, OnPage done) {
  auto take = [this, query, done = std::move(done)](JournalPage page) mutable {
    if (!page.has_hole) return done(std::move(page));
    const std::vector<raft::NodeId> others = OtherMembers();
    const auto reading = std::make_shared<Reading>(
        Reading{query, others.size(), {{kernel_.self(), std::move(page)}}, std::move(done)});
    if (others.empty()) return EndReading(*reading);
    for (const raft::NodeId member : others) {
      AskForPart(member, QuestionOfQuery(query),
                 [this, reading, member](std::optional<internal::JournalPart> part) {
                   OnPartOfReading(*reading, member, std::move(part));
                 });
    }
  };
  journal_.Read(Journal::Reader::kMember, query, lifetime_.Guard(std::move(take)));
}

void JournalExchange::OnPartOfReading(Reading& reading, raft::NodeId member,
                                      std::optional<internal::JournalPart> part) const {
  if (reading.done == nullptr) return;
  if (part.has_value()) {
    JournalPage page = PageOfPart(reading.query, *std::move(part));
    // A member that has nothing new may be behind.
    if (!page.has_hole && !reading.query.after.Covers(page.next))
      return std::exchange(reading.done, nullptr)(std::move(page));
    if (page.has_hole) reading.with_holes[member] = std::move(page);
  }
  if (--reading.unanswered == 0) EndReading(reading);
}

// A leader reaches most voters, so it never waits for a member that is down.
void JournalExchange::EndReading(Reading& reading) const {
  int lead = 0;
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.votes) lead += reading.with_holes.contains(member.id) ? 1 : -1;
  }
  if (lead <= 0) return reading.done(std::nullopt);
  std::vector<JournalPage> pages = {reading.with_holes.extract(kernel_.self()).mapped()};
  for (auto& [member, page] : reading.with_holes) pages.push_back(std::move(page));
  reading.done(JoinPages(reading.query, pages));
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
  Fetch(member, Holes::kAccept, [this, member](bool /*has_all*/) {
    if (std::exchange(fetching_[member], false)) return FetchAnnounced(member);
    fetching_.erase(member);
  });
}

// --- Parts ---

std::string JournalExchange::Question() const {
  JournalMarks after = journal_.has_gap() ? journal_.MarksOfCopies() : journal_.marks();
  // Without a gap, this member derives the events of the log itself.
  if (!journal_.has_gap()) after.Set(journal_.cluster_id(), {std::numeric_limits<int64_t>::max()});
  return QuestionOfQuery({.after = std::move(after)});
}

void JournalExchange::Fetch(raft::NodeId member, Holes holes, std::function<void(bool has_all)> done) {
  const std::string question = Question();
  AskForPart(
      member, question,
      [this, member, holes, question, done = std::move(done)](std::optional<internal::JournalPart> part) {
        if (!part.has_value()) return done(false);
        if (part->has_hole() && holes == Holes::kRefuse) {
          if (round_.has_value()) round_->with_holes.push_back(member);
          return done(false);
        }
        for (JournalRecord& record : *part->mutable_records())
          journal_.AddCopy(std::move(record), part->has_hole());
        if (!part->more() || Question() == question) return done(true);
        AfterPause([this, member, holes, done] { Fetch(member, holes, done); });
      });
}

void JournalExchange::AskForPart(raft::NodeId member, const std::string& question,
                                 std::function<void(std::optional<internal::JournalPart>)> done,
                                 absl::Duration waited) {
  auto take = [this, member, question, waited,
               done = std::move(done)](const absl::StatusOr<std::string>& answer) {
    internal::JournalPart part;
    if (!answer.ok() || !part.ParseFromString(*answer)) return done(std::nullopt);
    if (!part.is_loading()) return done(std::move(part));
    if (waited >= kLongestLoading) return done(std::nullopt);
    AfterPause([this, member, question, done, waited] {
      AskForPart(member, question, done, waited + kAsksForPartAfter);
    });
  };
  queries_.Ask(member, QueryKind::kFetchEvents, question, kJournalPartTimeLimit,
               lifetime_.Guard(std::move(take)));
}

void JournalExchange::AfterPause(std::function<void()> next) {
  const uint64_t pause = ++last_pause_;
  pauses_[pause] = kernel_.loop().After(kAsksForPartAfter, [this, pause, next = std::move(next)] {
    kernel_.loop().Post(lifetime_.Guard([this, pause] { pauses_.erase(pause); }));
    next();
  });
}

std::string JournalExchange::Answer(std::string_view question) {
  internal::JournalQuestion parsed;
  if (!parsed.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  const bool is_new = !parts_.contains(question);
  if (is_new) {
    // Their askers have gone.
    if (parts_.size() >= kMostWaitingParts)
      std::erase_if(parts_, [](const auto& entry) { return entry.second.has_value(); });
    parts_[std::string(question)];
    JournalQuery query{.is_forward = true,
                       .limit = kJournalPartRecords,
                       .lanes = parsed.lanes(),
                       .after = JournalMarks(parsed.after()),
                       .since_ms = parsed.since_ms()};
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
