#include "server/api/consul/surplus_query.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

void PauseSurplusQuery(Loop& loop, absl::Duration wait, HttpReply reply,
                       absl::AnyInvocable<void(HttpReply)> answer) {
  constexpr absl::Duration kPause = absl::Seconds(5);
  struct Paused {
    HttpReply reply;
    absl::AnyInvocable<void(HttpReply)> answer;
    std::unique_ptr<Timer> timer = nullptr;
  };
  const auto paused = std::make_shared<Paused>(Paused{std::move(reply), std::move(answer)});
  paused->timer = loop.After(std::min(wait, kPause), [weak = std::weak_ptr(paused)] {
    if (const auto self = weak.lock()) self->answer(std::move(self->reply));
  });
  // The connection owns the query through this callback.
  paused->reply.WhenGone([paused] { paused->timer.reset(); });
}

}  // namespace

std::optional<Holding> PlaceBlockingQuery(Loop& loop, size_t blocking, size_t max_blocking,
                                          absl::Duration wait, HttpReply& reply,
                                          absl::AnyInvocable<void(HttpReply)> answer) {
  WatchPlace place = reply.caller().TakeWatch(&Usage::long_polls, blocking, max_blocking);
  if (place.refusal == ClientError::kOk) return std::move(place.holding);
  if (place.refusal == ClientError::kWatchLimit) {
    PauseSurplusQuery(loop, wait, std::move(reply), std::move(answer));
  } else {
    reply(HttpResponse::Text(429, absl::StrCat("too many blocking queries wait at this member (limit ",
                                               max_blocking, "): ask another one\n")));
  }
  return std::nullopt;
}

}  // namespace cairn::server
