#include "server/services/config/service/publication_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"

namespace cairn::server {

void PublicationQueue::Enter(const std::string& name, Checked admitted) {
  if (busy_.insert(name).second) return admitted(absl::OkStatus());
  if (waiting_.size() >= config_limits::kWaitingPublications) {
    return admitted(absl::ResourceExhaustedError(absl::StrCat(
        "this member has ", config_limits::kWaitingPublications,
        " publications that wait for others of their namespaces: ask again later, or put more into one")));
  }
  const auto place = waiting_.insert(waiting_.end(), {name, std::move(admitted), nullptr});
  place->time_limit = loop_.After(config_limits::kPublishTimeLimit, [this, place] {
    EndWait(place, absl::ResourceExhaustedError(
                       "others of this namespace take long, and nothing was published: ask again"));
  });
}

void PublicationQueue::Leave(const std::string& name) {
  const auto admit_next = [this, name] {
    const auto next = std::ranges::find(waiting_, name, &Waiting::name);
    if (next != waiting_.end()) return EndWait(next, absl::OkStatus());
    busy_.erase(name);
  };
  // Posting avoids a deep recursion when each waiting publication fails at once.
  waiting_.empty() ? admit_next() : loop_.Post(lifetime_.Guard(admit_next));
}

void PublicationQueue::FailAll(const absl::Status& why) {
  for (Waiting& each : std::exchange(waiting_, {})) each.admitted(why);
}

void PublicationQueue::EndWait(std::list<Waiting>::iterator place, const absl::Status& status) {
  Waiting ended = std::move(*place);
  waiting_.erase(place);
  ended.admitted(status);
}

}  // namespace cairn::server
