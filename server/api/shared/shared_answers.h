// Gives one answer to all who ask the same question. It keeps the answers that were used last, up to a size,
// and lets callers wait together for a worker that writes a new one.
//
// The cache checks no rights. Check each caller first, and put all that an answer can depend on into its key.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_SHARED_ANSWERS_H_
#define CAIRN_SERVER_API_SHARED_SHARED_ANSWERS_H_

#include <algorithm>
#include <compare>
#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/lifetime.h"
#include "server/wire/http/http_message.h"
#include "server/wire/rpc/request_worker.h"

namespace cairn::server {

struct AnswerKey {
  // No two lists of parts give the same question.
  void Add(std::string_view part) { question.append(absl::StrCat(part.size(), ":")).append(part); }
  auto operator<=>(const AnswerKey&) const = default;

  std::string question = {};
  std::string version = {};  // An answer replaces that of another version.
};

// Prepares an answer for the cache, and returns its size. A further type of answer needs such a function too.
inline size_t PrepareForSharing(HttpResponse& response) {
  constexpr size_t kMostCopiedBytes = 64 << 10;
  if (response.body.capacity() > response.body.size() + response.body.size() / 4)
    response.body.shrink_to_fit();
  if (response.body.size() > kMostCopiedBytes)
    response.shared_body = std::make_shared<const std::string>(std::exchange(response.body, {}));
  return response.content().size();
}

template <typename Answer>
class SharedAnswers {
 public:
  using Shared = std::shared_ptr<const Answer>;
  using Done = absl::AnyInvocable<void(const absl::StatusOr<Shared>&)>;
  struct Job {
    AnswerKey key;
    Caller caller;
    size_t bytes = 0;  // as in RequestWorker::Run, like `topic`
    std::string_view topic = {};
    absl::AnyInvocable<absl::StatusOr<Answer>()> write;
  };

  explicit SharedAnswers(size_t most_bytes) : most_bytes_(most_bytes) {}

  // Returns null if the cache lacks the answer.
  Shared Find(const AnswerKey& key) {
    const auto found = places_.find(key.question);
    if (found == places_.end() || found->second->key.version != key.version) return nullptr;
    kept_.splice(kept_.begin(), kept_, found->second);
    return found->second->answer;
  }

  // Returns the answer, also if it is too large to keep.
  Shared Keep(AnswerKey key, Answer answer) {
    const size_t bytes = PrepareForSharing(answer);
    return Insert(std::move(key), std::make_shared<const Answer>(std::move(answer)), bytes);
  }

  // If a worker is writing this answer, it takes `done` and returns true.
  bool Join(const AnswerKey& key, const Caller& caller, Done& done) {
    const auto found = writing_.find(key);
    const std::shared_ptr<Waiters> waiters = found == writing_.end() ? nullptr : found->second.lock();
    if (waiters != nullptr) waiters->emplace_back(caller, std::move(done));
    return waiters != nullptr;
  }

  // Call it if Join() has returned false. The worker drops the job only if all who wait have hung up. Errors
  // reach all who wait, and are not kept.
  void WriteOnWorker(rpc::RequestWorker& worker, Job job, Done done) {
    const auto waiters = std::make_shared<Waiters>();
    waiters->emplace_back(job.caller, std::move(done));
    writing_[job.key] = waiters;
    const auto written = std::make_shared<std::pair<Shared, size_t>>();
    const auto have_all_left = [waiters] {
      return std::ranges::all_of(*waiters, [](const auto& waiter) { return waiter.first.HasHungUp(); });
    };
    worker.Run(
        job.caller.WithHangUpCheck(have_all_left), job.bytes,
        [written, write = std::move(job.write)]() mutable -> absl::Status {
          absl::StatusOr<Answer> answer = write();
          if (!answer.ok()) return answer.status();
          written->second = PrepareForSharing(*answer);
          written->first = std::make_shared<const Answer>(*std::move(answer));
          return absl::OkStatus();
        },
        [this, alive = lifetime_.token(), key = std::move(job.key), waiters,
         written](const absl::Status& status) mutable {
          if (alive) writing_.erase(key);
          if (alive && status.ok()) Insert(std::move(key), written->first, written->second);
          const absl::StatusOr<Shared> result = status.ok() ? absl::StatusOr<Shared>(written->first) : status;
          for (auto& [caller, tell] : std::exchange(*waiters, {})) tell(result);
        },
        job.topic);
  }

  void Clear() {
    while (!kept_.empty()) Drop(kept_.begin());
  }
  size_t bytes() const { return bytes_; }

 private:
  using Waiters = std::vector<std::pair<Caller, Done>>;
  struct Kept {
    AnswerKey key;
    Shared answer;
    size_t bytes;
  };
  static constexpr size_t kMostAnswers = 1024;

  Shared Insert(AnswerKey key, Shared answer, size_t bytes) {
    if (const auto older = places_.find(key.question); older != places_.end()) Drop(older->second);
    bytes += key.question.size() + key.version.size();
    if (bytes > most_bytes_) return answer;
    while (bytes_ + bytes > most_bytes_ || kept_.size() >= kMostAnswers) Drop(std::prev(kept_.end()));
    kept_.push_front({std::move(key), answer, bytes});
    places_[kept_.front().key.question] = kept_.begin();
    bytes_ += bytes;
    return answer;
  }

  void Drop(typename std::list<Kept>::iterator place) {
    bytes_ -= place->bytes;
    places_.erase(place->key.question);
    kept_.erase(place);
  }

  const size_t most_bytes_;
  size_t bytes_ = 0;
  std::list<Kept> kept_;  // The one that was used last comes first.
  absl::flat_hash_map<std::string_view, typename std::list<Kept>::iterator> places_;  // by question
  // The worker's job owns the waiters, because they may own this object.
  std::map<AnswerKey, std::weak_ptr<Waiters>> writing_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_SHARED_ANSWERS_H_
