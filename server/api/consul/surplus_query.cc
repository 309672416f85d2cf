#include "server/api/consul/surplus_query.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace cairn::server {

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

}  // namespace cairn::server
