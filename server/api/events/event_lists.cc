#include "server/api/events/event_lists.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/search.h"
#include "server/api/shared/service_door.h"
#include "server/services/events/event_filter.h"
#include "server/services/events/event_text.h"

namespace cairn::server {
namespace {

constexpr uint32_t kListedByDefault = 100;
constexpr uint32_t kMostListed = 1000;
constexpr uint32_t kLongestEventWaitS = 60;
constexpr size_t kMostListings = 1000;
constexpr size_t kMostSearches = 32;
constexpr size_t kMostSearchBytes = 1024;
constexpr size_t kMostCursorBytes = 16 << 10;
// An answer must fit into the 4 MiB that gRPC clients accept, with each event's sentence and copied fields.
constexpr size_t kMostListedBytes = 512 << 10;
constexpr absl::Duration kAnswersNewsAfter = absl::Milliseconds(50);

storage::Need NeedOfEvent(const v1::Event& event) {
  const std::string& type = event.type();
  if (event.has_service())
    return storage::Need::Service(internal::SERVICE_READ, event.service().namespace_(),
                                  event.service().service());
  if (type.starts_with("release.") || type.starts_with("rollout.") || type.starts_with("emergency."))
    return storage::Need::Config(internal::CONFIG_READ, event.name());
  if (type.starts_with("draft.")) return storage::Need::Config(internal::CONFIG_DRAFT, event.name());
  if (type == "expiry.zookeeper-session")
    return storage::Need::ZooKeeper(internal::ZOOKEEPER_READ, event.key());
  if (type == "expiry.flood") return storage::Need::Cluster(internal::CLUSTER_READ);
  if (type.starts_with("expiry.")) return {.kind = storage::Need::Kind::kRead, .key = event.key()};
  return {storage::Need::Kind::kRoot};
}

std::string TokenOfMoment(const JournalMoment& moment) {
  const auto [time_ms, source, revision, ordinal] = moment;
  return absl::StrCat(time_ms, ".", source, ".", revision, ".", ordinal);
}

bool ParseMomentToken(const std::string& token, JournalMoment* moment) {
  const std::vector<absl::string_view> parts = absl::StrSplit(token, absl::MaxSplits('.', 3));
  auto& [time_ms, source, revision, ordinal] = *moment;
  return parts.size() == 4 && absl::SimpleAtoi(parts[0], &time_ms) && absl::SimpleAtoi(parts[1], &source) &&
         absl::SimpleAtoi(parts[2], &revision) && absl::SimpleAtoi(parts[3], &ordinal);
}

// The letter keeps the token of an empty journal from being empty.
std::string TokenOfMarks(const JournalMarks& marks) {
  return "e" + absl::WebSafeBase64Escape(marks.ToCursor().SerializeAsString());
}

bool ParseMarksToken(const std::string& token, JournalMarks* marks) {
  std::string bytes;
  internal::JournalCursor cursor;
  if (token.size() > kMostCursorBytes || !token.starts_with('e') ||
      !absl::WebSafeBase64Unescape(token.substr(1), &bytes) || !cursor.ParseFromString(bytes))
    return false;
  *marks = JournalMarks(cursor);
  return true;
}

absl::StatusOr<JournalQuery> QueryOfRequest(const v1::ListEventsRequest& request) {
  if (request.limit() > kMostListed || request.wait_s() > kLongestEventWaitS ||
      request.search().size() > kMostSearchBytes)
    return absl::InvalidArgumentError(
        "limit can be up to 1000, wait_s up to 60, and search up to 1024 bytes");
  if (request.since_ms() < 0 || request.until_ms() < 0)
    return absl::InvalidArgumentError(
        "since_ms and until_ms are milliseconds since 1970, and cannot be negative");
  JournalQuery query{.is_forward = !request.after().empty(),
                     .limit = request.limit() == 0 ? kListedByDefault : request.limit(),
                     .since_ms = request.since_ms()};
  if (query.is_forward ? !request.before().empty() : request.wait_s() != 0)
    return absl::InvalidArgumentError("give either before, or after with or without wait_s");
  if ((query.is_forward && !ParseMarksToken(request.after(), &query.after)) ||
      (!request.before().empty() && !ParseMomentToken(request.before(), &query.before)))
    return absl::InvalidArgumentError(
        "after takes the `newer` of an earlier answer, and before takes its `older`");
  if (request.until_ms() != 0)
    query.before = std::min(query.before, {request.until_ms(), UINT64_MAX, INT64_MAX, UINT32_MAX});
  return query;
}

}  // namespace

EventLists::EventLists(Kernel& kernel, Journal& journal) : kernel_(kernel), journal_(journal) {
  journal_.AddListener([this](const JournalRecord&, const v1::Event&) {
    if (listings_.empty() || news_ != nullptr) return;
    news_ = kernel_.loop().After(kAnswersNewsAfter, [this] {
      news_.reset();
      std::vector<uint64_t> waiting;
      for (const auto& [number, listing] : listings_) {
        if (!listing.is_reading) waiting.push_back(number);
      }
      for (const uint64_t number : waiting) Read(number);
    });
  });
}

void EventLists::List(rpc::CallPtr call, const v1::ListEventsRequest& request) {
  absl::StatusOr<JournalQuery> query = QueryOfRequest(request);
  if (!query.ok()) return Fail(*call, query.status());
  const absl::StatusOr<EventFilter> filter =
      EventFilter::Of({request.kinds().begin(), request.kinds().end()},
                      {request.prefixes().begin(), request.prefixes().end()});
  if (!filter.ok()) return Fail(*call, filter.status());
  if (is_stopped_) return Fail(*call, absl::UnavailableError("this member stops: use another"));
  if (searches_ >= kMostSearches)
    return Fail(*call,
                absl::ResourceExhaustedError("this member runs too many searches of events: try again"));
  const Caller caller = call->caller();
  WatchPlace place = request.wait_s() == 0
                         ? WatchPlace()
                         : caller.TakeWatch(&Usage::watches, listings_.size(), kMostListings);
  if (place.refusal != ClientError::kOk) return Fail(*call, ServiceStatusOf(place.refusal));

  // The journal's thread leaves out most of what is hidden. OnPage() has the last word, with the rights of
  // its moment.
  query->lanes = filter->lanes();
  if (!kernel_.Allows(caller, {storage::Need::Kind::kRoot}))
    query->lanes &=
        ~(JournalQuery::BitOf(JournalRecord::AUDIT) | JournalQuery::BitOf(JournalRecord::REFUSALS));
  query->matches =
      [filter = *filter, search = request.search(),
       visible = kernel_.VisibleTo(caller, internal::SERVICE_READ).Untracked()](const JournalRecord& record) {
        const v1::Event event = EventOfRecord(record);
        const storage::Need need = NeedOfEvent(event);
        const bool is_named_grant = need.kind == storage::Need::Kind::kGrant && !need.key.empty();
        return (!is_named_grant || visible.Allows(need.right, need.key, need.range_end)) &&
               filter.Matches(event) &&
               (search.empty() || ContainsIgnoringCase(SentenceOf(event, QuotePlainly), search));
      };

  const uint64_t number = ++last_number_;
  call->SetOnCancel(lifetime_.Guard([this, number](rpc::CancelReason) {
    kernel_.loop().Post(lifetime_.Guard([this, number] { listings_.erase(number); }));
  }));
  const size_t limit = query->limit++;
  Listing& listing = listings_[number] = {.call = std::move(call),
                                          .query = *std::move(query),
                                          .limit = limit,
                                          .place = std::move(place.holding),
                                          .is_reading = true};
  if (request.wait_s() > 0) {
    listing.wait = kernel_.loop().After(absl::Seconds(request.wait_s()), [this, number] {
      Listing& waited = listings_.at(number);
      waited.wait = nullptr;
      if (!waited.is_reading) Answer(number, /*has_more=*/false);
    });
  }
  // Without a leader, the journal's gap cannot end.
  if (!kernel_.leader()) return Read(number);
  // A member that is behind would leave out the caller's own last change. After an error, it answers with
  // what it has.
  kernel_.LinearizableBarrier(caller, lifetime_.Guard([this, number](ClientError) {
    journal_.AfterGap(lifetime_.Guard([this, number] { Read(number); }));
  }));
}

void EventLists::Read(uint64_t number) {
  const auto entry = listings_.find(number);
  if (entry == listings_.end()) return;
  entry->second.is_reading = true;
  ++searches_;
  journal_.Read(Journal::Reader::kClient, entry->second.query,
                lifetime_.Guard([this, number](const JournalPage& page) {
                  --searches_;
                  OnPage(number, page);
                }));
}

void EventLists::OnPage(uint64_t number, const JournalPage& page) {
  const auto entry = listings_.find(number);
  if (entry == listings_.end()) return;
  Listing& listing = entry->second;
  listing.is_reading = false;
  if (!listing.present.has_value()) listing.present = page.next;
  size_t bytes = 0;
  for (const JournalRecordPtr& record : listing.found) bytes += record->event().size();
  for (const JournalRecordPtr& record : page.records) {
    if (kernel_.Allows(listing.call->caller(), NeedOfEvent(EventOfRecord(*record)))) {
      if (listing.found.size() == listing.limit || bytes > kMostListedBytes)
        return Answer(number, /*has_more=*/true);
      listing.found.push_back(record);
      bytes += record->event().size();
    }
    if (listing.query.is_forward) {
      listing.query.after.Raise(*record);
    } else {
      listing.query.before = MomentOf(*record);
    }
  }
  if (listing.query.is_forward) listing.query.after = page.next;
  // It reads on until it has seen one event too many, so that `older` tells nothing of hidden events.
  if (page.more ||
      (listing.found.empty() && listing.wait != nullptr && !page.next.Covers(journal_.marks()))) {
    listing.is_reading = true;
    listing.query.limit = kMostListed;
    return kernel_.loop().Post(lifetime_.Guard([this, number] { Read(number); }));
  }
  if (!listing.found.empty() || listing.wait == nullptr) Answer(number, /*has_more=*/false);
}

void EventLists::Answer(uint64_t number, bool has_more) {
  Listing listing = std::move(listings_.extract(number).mapped());
  v1::ListEventsResponse response;
  response.set_now_ms(journal_.NowMs());
  response.set_newer(TokenOfMarks(listing.query.is_forward ? listing.query.after
                                                           : listing.present.value_or(JournalMarks())));
  if (!listing.query.is_forward) {
    if (has_more) response.set_older(TokenOfMoment(MomentOf(*listing.found.back())));
    std::ranges::reverse(listing.found);
  }
  for (const JournalRecordPtr& record : listing.found) {
    v1::Event& event = *response.add_events() = EventOfRecord(*record);
    event.set_text(SentenceOf(event, QuotePlainly));
  }
  listing.call->Respond(response);
}

void EventLists::Stop() {
  is_stopped_ = true;
  for (auto& [number, listing] : std::exchange(listings_, {}))
    Fail(*listing.call, absl::UnavailableError("this member stops: use another"));
}

}  // namespace cairn::server
