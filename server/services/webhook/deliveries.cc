#include "server/services/webhook/deliveries.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/file.h"
#include "common/message_text.h"
#include "server/core/kernel/ask_members.h"
#include "server/services/events/event_text.h"
#include "storage/ports/coding.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kDeliveryTick = absl::Milliseconds(200);
constexpr uint64_t kTicksBetweenChores = 15;
// Events that come close together then share a connection.
constexpr absl::Duration kPostsAfter = absl::Milliseconds(20);
constexpr size_t kEventsInBatch = 200;
constexpr absl::Duration kLongestRetryPause = absl::Seconds(5);
constexpr absl::Duration kLongestAskedPause = absl::Minutes(5);
constexpr absl::Duration kProgressTimeLimit = absl::Milliseconds(500);
constexpr int64_t kFailingIsBehindAfterMs = 10'000;
constexpr int64_t kSlowIsBehindAfterMs = 60'000;
constexpr size_t kProgressChecksumBytes = 8;

// A damaged mark could skip events, so the file ends with a checksum.
std::string LoadProgress(const std::string& path, Logger& log) {
  std::string bytes = ReadWholeFile(path).bytes;
  const size_t size = bytes.size() - std::min(bytes.size(), kProgressChecksumBytes);
  if (bytes.size() >= kProgressChecksumBytes &&
      XXH3_64bits(bytes.data(), size) == storage::LoadLittle64(bytes.data() + size))
    return bytes.substr(0, size);
  if (!bytes.empty())
    log.Warn("a copy of the receivers' progress is damaged, and is written again",
             {{"file", WithRealPaths(path)}});
  return "";
}

bool StoreProgress(const std::string& folder, const std::string& path, const std::string& bytes) {
  std::string checksum(kProgressChecksumBytes, '\0');
  storage::StoreLittle64(checksum.data(), XXH3_64bits(bytes.data(), bytes.size()));
  mkdir(folder.c_str(), 0700);
  StagedFile file(path);
  return file.Create(path + ".tmp", O_WRONLY | O_TRUNC) && file.Write(bytes + checksum) && file.Commit();
}

}  // namespace

Deliveries::Deliveries(Dependencies member)
    : member_(std::move(member)),
      progress_files_{member_.journal.folder() + "/receivers.1", member_.journal.folder() + "/receivers.2"} {
  if (member_.receivers_file.empty()) return;
  TakeReceivers(ReadReceivers(member_.receivers_file));
  for (const std::string& path : progress_files_) TakeProgress(LoadProgress(path, member_.log));
  member_.queries.SetHandler(QueryKind::kReceiverProgress, [this](std::string_view question) {
    TakeProgress(question);
    return Progress().SerializeAsString();
  });
  member_.journal.AddListener([this](const JournalRecord& record, const v1::Event&) {
    const auto wants = [&record](const auto& entry) {
      return (entry.second.receiver->filter.lanes() & JournalQuery::BitOf(record.lane())) != 0;
    };
    if (news_ != nullptr || !Leads() || std::ranges::none_of(feeds_, wants)) return;
    news_ = member_.kernel.loop().After(kPostsAfter, [this] {
      news_.reset();
      for (auto& [name, feed] : feeds_) Look(feed);
    });
  });
  tick_ = member_.kernel.loop().After(absl::ZeroDuration(), [this] { Tick(); });
}

Deliveries::~Deliveries() { member_.queries.SetHandler(QueryKind::kReceiverProgress, nullptr); }

void Deliveries::Stop() {
  is_stopped_ = true;
  for (auto& [name, feed] : feeds_) {
    if (feed.is_cancelled != nullptr) *feed.is_cancelled = true;
  }
  for (auto& [number, done] : std::exchange(trials_, {}))
    done(absl::UnavailableError("this member stops: use another"));
  Save();
}

bool Deliveries::Leads() const {
  return !is_stopped_ && member_.kernel.leader() == member_.kernel.self() &&
         informed_in_ == member_.kernel.term();
}

void Deliveries::Tick() {
  tick_ = member_.kernel.loop().After(kDeliveryTick, [this] { Tick(); });
  if (member_.kernel.leader() && informed_in_ != member_.kernel.term() && !std::exchange(is_asking_, true)) {
    Exchange([this, term = member_.kernel.term()] {
      is_asking_ = false;
      informed_in_ = term;
    });
  }
  const bool has_chores = ticks_++ % kTicksBetweenChores == 0;
  for (auto& [name, feed] : feeds_) {
    if (!Leads() && feed.is_cancelled != nullptr) *feed.is_cancelled = true;
    if (Leads() || has_chores) Look(feed);
  }
  if (!has_chores) return;
  if (Leads()) Exchange([] {});
  Save();
  ReadFileAgain();
}

// --- The receivers ---

void Deliveries::ReadFileAgain() {
  const auto receivers = std::make_shared<absl::StatusOr<std::vector<Receiver>>>();
  member_.kernel.loop().Offload(
      [receivers, path = member_.receivers_file] { *receivers = ReadReceivers(path); },
      lifetime_.Guard([this, receivers] { TakeReceivers(std::move(*receivers)); }));
}

void Deliveries::TakeReceivers(absl::StatusOr<std::vector<Receiver>> receivers) {
  if (!receivers.ok() && receivers.status() != file_problem_)
    member_.log.Warn("cannot read --receivers-file, so the receivers stay as they were",
                     {{"reason", receivers.status()}});
  file_problem_ = receivers.status();
  if (!receivers.ok()) return;
  std::erase_if(feeds_, [&receivers](const auto& entry) {
    const bool is_gone = std::ranges::count(*receivers, entry.first, &Receiver::name) == 0;
    if (is_gone && entry.second.is_cancelled != nullptr) *entry.second.is_cancelled = true;
    return is_gone;
  });
  for (Receiver& receiver : *receivers) {
    const auto [entry, is_new] = feeds_.try_emplace(receiver.name);
    if (is_new) entry->second.since_ms = member_.journal.NowMs();
    // Other members may have had this receiver for longer.
    if (is_new) informed_in_.reset();
    // A pause that the old address has asked for ends.
    if (!is_new && entry->second.receiver->url_hash != receiver.url_hash) entry->second.due = {};
    entry->second.receiver = std::make_shared<const Receiver>(std::move(receiver));
  }
}

// --- Their progress ---

internal::ReceiverProgress Deliveries::Progress() const {
  internal::ReceiverProgress progress;
  progress.set_is_from_leader(Leads());
  for (const auto& [name, feed] : feeds_) {
    internal::ReceiverProgress::Receiver& receiver = *progress.add_receivers();
    receiver.set_name(name);
    receiver.set_since_ms(feed.since_ms);
    *receiver.mutable_delivered() = feed.delivered.ToCursor();
    receiver.set_problem(feed.problem);
    receiver.set_filter(feed.receiver->filter_hash);
  }
  return progress;
}

void Deliveries::TakeProgress(std::string_view bytes) {
  internal::ReceiverProgress progress;
  if (!progress.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  for (const internal::ReceiverProgress::Receiver& receiver : progress.receivers()) {
    const auto entry = feeds_.find(receiver.name());
    if (entry == feeds_.end()) continue;
    Feed& feed = entry->second;
    if (receiver.since_ms() < feed.since_ms) {
      feed.since_ms = receiver.since_ms();
      feed.passed = {};
    }
    const JournalMarks delivered(receiver.delivered());
    if (!feed.delivered.Covers(delivered) && !Leads()) feed.oldest_waiting_ms.reset();
    feed.delivered.Raise(delivered);
    if (!progress.is_from_leader() || Leads()) continue;
    feed.problem = receiver.problem();
    feed.differs_since_ms = receiver.filter() == feed.receiver->filter_hash
                                ? std::nullopt
                                : std::optional(feed.differs_since_ms.value_or(member_.journal.NowMs()));
  }
}

void Deliveries::Exchange(absl::AnyInvocable<void()> done) {
  AskMembers(member_.kernel, member_.queries, QueryKind::kReceiverProgress, Progress().SerializeAsString(),
             "", kProgressTimeLimit,
             lifetime_.Guard([this, done = std::move(done)](const MemberAnswers& answers) mutable {
               for (const auto& [id, answer] : answers) TakeProgress(answer.value_or(""));
               done();
             }));
}

void Deliveries::Save() {
  internal::ReceiverProgress progress = Progress();
  progress.clear_is_from_leader();
  for (internal::ReceiverProgress::Receiver& receiver : *progress.mutable_receivers())
    receiver.clear_problem();
  const std::string bytes = progress.SerializeAsString();
  if (bytes == saved_ || std::exchange(is_saving_, true)) return;
  const auto is_stored = std::make_shared<bool>(false);
  member_.kernel.loop().Offload(
      [is_stored, bytes, folder = member_.journal.folder(), paths = progress_files_] {
        *is_stored = std::ranges::all_of(
            paths, [&](const std::string& path) { return StoreProgress(folder, path, bytes); });
      },
      lifetime_.Guard([this, is_stored, bytes] {
        is_saving_ = false;
        if (*is_stored) saved_ = bytes;
      }));
}

// --- Delivering ---

// A follower looks too, so that it can say when the receiver is behind, also if the leader lacks that
// receiver.
void Deliveries::Look(Feed& feed) {
  if (feed.is_busy || informed_in_ != member_.kernel.term() || member_.kernel.loop().Now() < feed.due) return;
  if (member_.journal.has_gap()) return;  // Older events may still come.
  feed.is_busy = true;
  JournalQuery query{.is_forward = true,
                     .limit = Leads() ? kEventsInBatch : 1,
                     .lanes = feed.receiver->filter.lanes(),
                     .after = feed.delivered,
                     .since_ms = feed.since_ms};
  if (!Leads()) query.after.Raise(feed.passed);
  query.matches = [receiver = feed.receiver](const JournalRecord& record) {
    return receiver->filter.Matches(EventOfRecord(record));
  };
  auto take = feed.lifetime.Guard([this, &feed, led = Leads()](std::optional<JournalPage> page) {
    if (page.has_value() && led == Leads()) return OnPage(feed, *std::move(page));
    feed.is_busy = false;
  });
  if (Leads()) return member_.exchange.ReadWithoutHole(query, std::move(take));
  member_.journal.Read(Journal::Reader::kMember, std::move(query), std::move(take));
}

void Deliveries::OnPage(Feed& feed, JournalPage page) {
  feed.oldest_waiting_ms =
      page.records.empty() ? std::nullopt : std::optional(page.records.front()->time_ms());
  if (page.records.empty()) (Leads() ? feed.delivered : feed.passed).Raise(page.next);
  feed.is_busy = Leads() && !page.records.empty();
  if (page.records.empty() && page.more) return Look(feed);
  if (!feed.is_busy) return;
  Poster::Batch batch{feed.receiver, page.records};
  feed.is_cancelled = batch.is_cancelled;
  poster_.Post(std::move(batch),
               feed.lifetime.Guard([this, &feed, page = std::move(page)](const Poster::Outcome& outcome) {
                 OnPosted(feed, page, outcome);
               }));
}

void Deliveries::OnPosted(Feed& feed, const JournalPage& page, const Poster::Outcome& outcome) {
  feed.is_busy = false;
  feed.is_cancelled = nullptr;
  feed.posts += outcome.delivered;
  for (size_t at = 0; at < outcome.delivered; ++at) feed.delivered.Raise(*page.records[at]);
  if (outcome.delivered == page.records.size()) feed.delivered.Raise(page.next);
  if (outcome.delivered > 0) feed.pause = absl::ZeroDuration();
  const std::string& name = feed.receiver->name;
  const bool had_problem = !std::exchange(feed.problem, outcome.problem).empty();
  if (outcome.problem.empty()) {
    if (had_problem) member_.log.Info("a receiver takes events again", {{"receiver", name}});
  } else {
    // A chat that limits the rate is no fault.
    if (!had_problem && !outcome.limits_rate)
      member_.log.Warn("cannot post to a receiver, so its events wait",
                       {{"receiver", name}, {"reason", outcome.problem}});
    ++feed.failures;
    feed.pause = std::clamp(2 * feed.pause, kDeliveryTick, kLongestRetryPause);
    feed.due =
        member_.kernel.loop().Now() + std::max(feed.pause, std::min(outcome.retry_after, kLongestAskedPause));
    feed.oldest_waiting_ms = page.records[outcome.delivered]->time_ms();
  }
  if (outcome.delivered > 0) Exchange([] {});
  Look(feed);
}

void Deliveries::TryReceiver(const Caller& caller, v1::TryReceiverRequest request,
                             absl::AnyInvocable<void(absl::StatusOr<v1::TryReceiverResponse>)> done) {
  constexpr size_t kMostTrials = 10;
  constexpr absl::Duration kTrialTimeLimit = absl::Seconds(4);  // The command waits for five.
  const auto entry = feeds_.find(request.receiver());
  if (entry == feeds_.end()) {
    const auto name_of = [](std::string* out, const auto& each) { out->append(each.first); };
    return done(absl::NotFoundError(
        absl::StrCat("member ", member_.member_name, " has no receiver ", QuotedInMessage(request.receiver()),
                     feeds_.empty() ? ": give each member a --receivers-file"
                                    : ": it has " + absl::StrJoin(feeds_, ", ", name_of))));
  }
  if (is_stopped_) return done(absl::UnavailableError("this member stops: use another"));
  if (trials_.size() >= kMostTrials)
    return done(absl::ResourceExhaustedError("earlier trials still wait for their receivers"));
  v1::Event event;
  event.set_type("receiver.trial");
  event.set_item(request.receiver());
  event.set_user(MessageText(caller.user()));
  event.set_caller_address(std::string(caller.address()));
  const auto record = std::make_shared<JournalRecord>();
  record->set_time_ms(member_.journal.NowMs());
  record->set_id(member_.kernel.self().value() ^ (static_cast<uint64_t>(record->time_ms()) << 16) ^
                 ++last_trial_);
  record->set_event(event.SerializeAsString());
  trials_[last_trial_] = std::move(done);
  poster_.Post(
      {entry->second.receiver, {record}, kTrialTimeLimit},
      lifetime_.Guard([this, number = last_trial_, record](const Poster::Outcome& outcome) {
        auto trial = trials_.extract(number);
        if (trial.empty()) return;
        v1::TryReceiverResponse response;
        response.set_member(member_.member_name);
        v1::Event& posted = *response.mutable_event() = EventOfRecord(*record);
        posted.set_text(SentenceOf(posted, QuotePlainly));
        if (const auto feed = feeds_.find(posted.item()); feed != feeds_.end() && outcome.delivered > 0)
          feed->second.due = {};
        if (outcome.delivered > 0) return trial.mapped()(std::move(response));
        trial.mapped()(absl::FailedPreconditionError(absl::StrCat("member ", member_.member_name,
                                                                  " cannot post to receiver ", posted.item(),
                                                                  ": ", outcome.problem)));
      }));
}

// --- Reporting ---

void Deliveries::AddMetrics(MetricFamilies* out) const {
  const int64_t now_ms = member_.journal.NowMs();
  for (const auto& [name, feed] : feeds_) {
    out->Gauge(
        "cairn_receiver_behind_seconds",
        "Age of the oldest event that the receiver has not accepted yet; 0 if there is none.",
        static_cast<double>(std::max<int64_t>(now_ms - feed.oldest_waiting_ms.value_or(now_ms), 0)) / 1000,
        {{"receiver", name}});
  }
  for (const auto& [name, feed] : feeds_)
    out->Counter("cairn_receiver_events_total", "Events that this member has delivered as the leader.",
                 feed.posts, {{"receiver", name}});
  for (const auto& [name, feed] : feeds_)
    out->Counter("cairn_receiver_failures_total", "Posts of this member that have failed, and are repeated.",
                 feed.failures, {{"receiver", name}});
}

void Deliveries::AddFindings(v1::DiagnoseResponse* out) const {
  const auto warn = [out](uint64_t member, const std::string& text, const std::string& next_step) {
    v1::Finding& finding = *out->add_findings();
    finding.set_severity(v1::Finding::WARNING);
    finding.set_check("receiver");
    finding.set_member_id(member);
    finding.set_text(text);
    finding.set_next_step(next_step);
  };
  if (!file_problem_.ok())
    warn(member_.kernel.self().value(), MessageText(std::string(file_problem_.message())),
         "mend the file. Until then, the member keeps its earlier receivers, and cannot start again");
  for (const auto& [name, feed] : feeds_) {
    if (!Leads() && feed.differs_since_ms.has_value() &&
        member_.journal.NowMs() - *feed.differs_since_ms >= kFailingIsBehindAfterMs)
      warn(member_.kernel.self().value(), "the leader has other kinds or prefixes for receiver " + name,
           "give each member the same --receivers-file. The leader's file decides what is posted");
    const int64_t oldest_ms = feed.oldest_waiting_ms.value_or(member_.journal.NowMs());
    if (member_.journal.NowMs() - oldest_ms <
        (feed.problem.empty() ? kSlowIsBehindAfterMs : kFailingIsBehindAfterMs))
      continue;
    warn(0,
         absl::StrCat(
             "receiver ", name, " is behind, and lacks the events since ",
             absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::FromUnixMillis(oldest_ms), absl::UTCTimeZone()),
             feed.problem.empty() ? "" : ": ", feed.problem),
         absl::StrCat("run cairn events try ", name,
                      " at the leader. Each member needs the same --receivers-file"));
  }
}

}  // namespace cairn::server
