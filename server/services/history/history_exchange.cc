#include "server/services/history/history_exchange.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/loop/ports.h"

namespace cairn::server {
namespace {

// A part takes the loop for about two milliseconds.
constexpr size_t kHistoryPartBytes = 256 << 10;
constexpr absl::Duration kHistoryPartTimeLimit = absl::Seconds(10);
// A member that does not answer may still be starting.
constexpr int kFetchRetries = 10;
constexpr absl::Duration kPauseBetweenFetches = absl::Seconds(2);

}  // namespace

HistoryExchange::HistoryExchange(Kernel& kernel, MemberQueries& queries, EventStore& store)
    : kernel_(kernel), queries_(queries), store_(store) {
  NoteGap(0);
  queries_.SetHandler(QueryKind::kFetchHistory, [this](std::string_view question) {
    internal::HistoryPlace place;
    place.ParseFromArray(question.data(), static_cast<int>(question.size()));
    internal::HistoryPart part = store_.Export(place, kHistoryPartBytes);
    part.set_is_whole(!gap_from_.has_value() && !fetch_.has_value());
    return part.SerializeAsString();
  });
  queries_.SetHandler(QueryKind::kShareWaits, [this](std::string_view question) {
    internal::HistoryPart waits;
    if (waits.ParseFromArray(question.data(), static_cast<int>(question.size()))) store_.Import(waits);
    return std::string();
  });
}

HistoryExchange::~HistoryExchange() {
  queries_.SetHandler(QueryKind::kFetchHistory, nullptr);
  queries_.SetHandler(QueryKind::kShareWaits, nullptr);
}

void HistoryExchange::NoteGap(int64_t from_revision) {
  gap_from_ = std::min(from_revision, gap_from_.value_or(from_revision));
  retries_left_ = kFetchRetries;
}

void HistoryExchange::FillGaps() {
  if (fetch_.has_value() || !gap_from_.has_value() || kernel_.loop().Now() < next_fetch_at_) return;
  Fetch& fetch = fetch_.emplace(Fetch{.from_revision = *gap_from_, .members = {}});
  gap_from_.reset();
  // The leader is asked last, because it has the most to do.
  if (kernel_.leader() != kernel_.self()) fetch.members.push_back(kernel_.leader());
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.votes && member.id != kernel_.self() && member.id != kernel_.leader())
      fetch.members.push_back(member.id);
  }
  Ask({});
}

void HistoryExchange::Ask(const internal::HistoryPlace& place) {
  if (!fetch_.has_value()) return;
  if (fetch_->members.empty()) {
    if (fetch_->has_missed_member && retries_left_-- > 0)
      gap_from_ = std::min(fetch_->from_revision, gap_from_.value_or(INT64_MAX));
    next_fetch_at_ = kernel_.loop().Now() + kPauseBetweenFetches;
    return fetch_.reset();
  }
  internal::HistoryPlace question = place;
  question.set_from_revision(fetch_->from_revision);
  queries_.Ask(fetch_->members.back(), QueryKind::kFetchHistory, question.SerializeAsString(),
               kHistoryPartTimeLimit,
               lifetime_.Guard([this](const absl::StatusOr<std::string>& answer) { OnAnswer(answer); }));
}

void HistoryExchange::OnAnswer(const absl::StatusOr<std::string>& answer) {
  if (!fetch_.has_value()) return;
  Fetch& fetch = *fetch_;
  internal::HistoryPart part;
  if (answer.ok() && part.ParseFromString(*answer)) {
    store_.Import(part);
    if (part.has_next()) return Ask(part.next());
    if (fetch.from_revision == 0) store_.FinishImport(part);
  } else if (!answer.status().GetPayload(kUnknownQueryPayload).has_value()) {
    fetch.has_missed_member = true;
  }
  fetch.members.pop_back();
  // One member with the whole history is enough.
  if (part.is_whole()) fetch = {};
  Ask({});
}

void HistoryExchange::Share(const internal::HistoryPart& waits) {
  const std::string bytes = waits.SerializeAsString();
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.id != kernel_.self())
      queries_.Ask(member.id, QueryKind::kShareWaits, bytes, kHistoryPartTimeLimit,
                   [](const absl::StatusOr<std::string>&) {});
  }
}

}  // namespace cairn::server
