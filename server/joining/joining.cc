#include "server/joining/joining.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/wire/transport/identity.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kJoinLogInterval = absl::Seconds(10);

std::vector<Url> Sorted(std::vector<Url> urls) {
  std::sort(urls.begin(), urls.end());
  return urls;
}

std::vector<Url> UrlsOf(const internal::MemberRecord& member) {
  std::vector<Url> urls;
  for (const std::string& text : member.peer_urls()) {
    if (absl::StatusOr<Url> url = ParseUrl(text); url.ok()) urls.push_back(*std::move(url));
  }
  return Sorted(std::move(urls));
}

}  // namespace

absl::StatusOr<JoinedAs> FindSelf(const internal::MemberAnswer& answer, const std::vector<Url>& own_urls,
                                  uint64_t own_incarnation) {
  const std::vector<Url> own = Sorted(own_urls);
  JoinedAs joined;
  joined.cluster_id = answer.cluster_id();
  const internal::MemberRecord* started = nullptr;
  const internal::MemberRecord* awaited = nullptr;  // added with other addresses, and never started
  for (const internal::MemberRecord& member : answer.members()) {
    if (member.removed()) continue;
    joined.members.push_back(member);
    if (UrlsOf(member) != own) {
      if (member.incarnation() == 0) awaited = &member;
      continue;
    }
    // One that is replaced and the one in its place may have the same addresses.
    if (member.incarnation() != 0 && member.incarnation() != own_incarnation) {
      started = &member;
    } else {
      joined.self = raft::NodeId(member.member_id());
    }
  }
  if (joined.self) return joined;
  if (started != nullptr) {
    const std::string id = FormatId(started->member_id());
    return absl::FailedPreconditionError(absl::StrCat(
        "member ", id, " with the peer URLs ", JoinUrls(own),
        " has run before, and this data directory is empty: give it its old data directory back, or put a "
        "new member in its place: cairn member replace ",
        id, ", then start this one again"));
  }
  if (awaited != nullptr) {
    const std::string id = FormatId(awaited->member_id());
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster ", FormatId(joined.cluster_id), " has no member with the peer URLs ",
                     JoinUrls(own), "; member ", id, " was added with ", JoinUrls(UrlsOf(*awaited)),
                     " and has never started: if this is the one, cairn member update ", id, " --peer-urls ",
                     JoinUrls(own), "; else add it (cairn member add NAME --peer-urls ", JoinUrls(own), ")"));
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster ", FormatId(joined.cluster_id), " has no member with the peer URLs ",
                   JoinUrls(own), ": add it first (cairn member add NAME --peer-urls ", JoinUrls(own),
                   "), or correct --initial-advertise-peer-urls"));
}

Joining::Joining(Options options, AsioLoop& loop, Logger& log, Done done)
    : options_(std::move(options)), loop_(loop), log_(log), done_(std::move(done)) {
  AskNext();
}

void Joining::AskNext() {
  inquiry_ = std::make_unique<MemberInquiry>(
      loop_, options_.transport, options_.ask[next_], rounds_,
      [this](absl::StatusOr<internal::MemberAnswer> answer) { OnAnswer(std::move(answer)); });
}

void Joining::OnAnswer(absl::StatusOr<internal::MemberAnswer> answer) {
  if (!answer.ok()) {
    unreachable_ = answer.status();
  } else if (answer->cluster_id() == 0) {
    unreachable_ = absl::UnavailableError(
        absl::StrCat(options_.ask[next_].ToString(), ": does not know its cluster yet"));
  } else {
    absl::StatusOr<JoinedAs> joined = FindSelf(*answer, options_.own, options_.own_incarnation);
    if (joined.ok()) {
      const Done done = std::move(done_);
      return done(std::move(joined));  // may end this object
    }
    refusal_ = joined.status();
  }
  if (++next_ < options_.ask.size()) return AskNext();
  EndRound();
}

void Joining::EndRound() {
  next_ = 0;
  ++rounds_;
  if (!refusal_.ok() && ++refused_rounds_ >= options_.believed_after) {
    const Done done = std::move(done_);
    return done(std::exchange(refusal_, absl::OkStatus()));
  }
  const absl::Duration now = loop_.Now();
  const absl::Status reason = refusal_.ok() ? unreachable_ : refusal_;
  if (!logged_at_.has_value() || now - *logged_at_ >= kJoinLogInterval) {
    logged_at_ = now;
    log_.Warn("cannot join the cluster yet, asking on", {{"reason", reason}});
  }
  refusal_ = absl::OkStatus();
  timer_ = loop_.After(options_.pause, [this] { AskNext(); });
}

}  // namespace cairn::server
