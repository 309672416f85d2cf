#include "server/api/consul/shared/blocking_query.h"

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::server {

BlockingQuery::~BlockingQuery() {
  if (watch_.has_value()) --all_->waiting;
}

void BlockingQuery::Start(const ConsulQuery& query, HttpReply reply) {
  constexpr absl::Duration kSlowPoll = absl::Seconds(5);
  WatchPlace taken = reply.caller().TakeWatch(&Usage::long_polls, all_->waiting, all_->most);
  const bool polls = taken.refusal == ClientError::kWatchLimit;
  if (taken.refusal != ClientError::kOk && !polls) {
    return reply(HttpResponse::Text(429, absl::StrCat("too many blocking queries wait at this member (limit ",
                                                      all_->most, "): ask another one\n")));
  }
  const auto owner = std::make_shared<std::shared_ptr<BlockingQuery>>(shared_from_this());
  owner_ = owner;
  reply.WhenGone([owner] {
    if (const auto self = std::exchange(*owner, nullptr)) self->TakeReply();
  });
  reply_.emplace(std::move(reply));
  timer_ =
      all_->loop.After(polls ? std::min(query.wait, kSlowPoll) : query.wait, WhileWaiting([this] { End(); }));
  if (!polls) {
    watch_ = std::move(taken.holding);
    ++all_->waiting;
    Watch();
  }
  if (is_waiting()) EndIfNeverReached(storage::Revision(query.index));
}

// This member may only be behind, so it asks the leader. Without an answer, the query goes on waiting.
void BlockingQuery::EndIfNeverReached(storage::Revision index) {
  if (index <= all_->revision()) return;
  const auto compare = WhileWaiting([this, index] {
    if (index > all_->revision()) End();
  });
  all_->registry.Barrier(caller(), {}, [compare](const absl::StatusOr<v1::RegistryHeader>& header) {
    if (header.ok()) compare();
  });
}

void BlockingQuery::RequireQuorum() {
  quorum_.emplace(all_->loop, all_->age, WhileWaiting([this] { Refuse(LostQuorumError(), TakeReply()); }));
}

HttpReply BlockingQuery::TakeReply() {
  if (const auto owner = owner_.lock()) owner->reset();
  CAIRN_CHECK(reply_.has_value()) << "a blocking query ends twice";
  HttpReply reply = *std::move(reply_);
  reply_.reset();
  return reply;
}

}  // namespace cairn::server
