#include "server/services/config/metrics/queries.h"

#include <algorithm>

namespace cairn::server {
namespace {

constexpr int kRequestsAtOnce = 4;
constexpr absl::Duration kTimeBetweenQuestions = absl::Seconds(10), kTimeInAHurry = absl::Seconds(2);
constexpr absl::Duration kTimeOfTrial = absl::Seconds(2);

}  // namespace

struct MetricQueries::Trial {
  std::vector<MetricValue> values;
  size_t awaited = 0;
  TrialDone done;
  std::unique_ptr<Timer> timer;
};

std::vector<MetricReading> MetricQueries::Poll(const v1::RolloutGuard& guard, int64_t start_ms, bool hurries,
                                               Subscription* subscription) {
  using Entry = Subscription::Entry;
  const absl::Duration now = loop_.Now();
  std::vector<MetricReading> readings;
  for (const v1::RolloutMetric& metric : guard.metrics()) {
    if (!has_source()) {
      readings.push_back(
          {absl::UnavailableError("the leader has no --prometheus-url: run cairn doctor"), now});
      continue;
    }
    if (subscription->entries_.size() == readings.size())
      subscription->entries_.push_back(std::make_shared<Entry>());
    const std::shared_ptr<Entry>& entry = subscription->entries_[readings.size()];
    MetricReading& reading = entry->reading;
    readings.push_back(reading);
    reading.is_new = false;
    const bool is_due = !reading.latest.has_value() ||
                        now - reading.asked_at >= (hurries ? kTimeInAHurry : kTimeBetweenQuestions);
    if (is_due && !std::exchange(entry->asks_latest, true)) {
      of_rollouts_.push_back(
          {{metric.query()}, entry, [&own = *entry](MetricValue value, absl::Duration asked_at) {
             own.asks_latest = false;
             own.reading = {std::move(value), asked_at, true, own.reading.before};
           }});
    }
    const bool lacks_before = !reading.before.has_value() || absl::IsUnavailable(reading.before->status());
    if (lacks_before && now - entry->before_asked_at >= kTimeBetweenQuestions &&
        !std::exchange(entry->asks_before, true)) {
      of_rollouts_.push_back(
          {{metric.query(), start_ms}, entry, [&own = *entry](MetricValue value, absl::Duration asked_at) {
             own.asks_before = false;
             own.before_asked_at = asked_at;
             own.reading.before = std::move(value);
           }});
    }
  }
  SendWaiting();
  return readings;
}

void MetricQueries::Try(const v1::RolloutGuard& guard, TrialDone done) {
  const auto count = static_cast<size_t>(guard.metrics_size());
  if (!has_source() || count == 0) {
    return done(std::vector<MetricValue>(
        count, absl::FailedPreconditionError("this member has no --prometheus-url: set it on all members")));
  }
  const std::shared_ptr<Trial> trial = trials_.emplace_back(std::make_shared<Trial>(Trial{
      std::vector<MetricValue>(count, absl::UnavailableError("Prometheus did not answer within two seconds")),
      count, std::move(done), nullptr}));
  trial->timer = loop_.After(kTimeOfTrial, [this, &own = *trial] { Finish(own); });
  for (size_t i = 0; i < count; ++i) {
    of_trials_.push_back({{guard.metrics(static_cast<int>(i)).query()},
                          trial,
                          [this, i, &own = *trial](MetricValue value, absl::Duration /*asked_at*/) {
                            own.values[i] = std::move(value);
                            if (--own.awaited == 0) Finish(own);
                          }});
  }
  SendWaiting();
}

void MetricQueries::FailTrials(const absl::Status& why) {
  for (const std::shared_ptr<Trial>& trial : std::exchange(trials_, {})) trial->done(why);
}

void MetricQueries::Finish(Trial& trial) {
  auto done = std::move(trial.done);
  std::vector<MetricValue> values = std::move(trial.values);
  std::erase_if(trials_, [&trial](const auto& one) { return one.get() == &trial; });
  done(std::move(values));
}

void MetricQueries::SendWaiting() {
  for (std::deque<Request>* queue : {&of_rollouts_, &of_trials_}) {
    while (!queue->empty() && (queue->front().asker.expired() || running_ < kRequestsAtOnce)) {
      Request request = std::move(queue->front());
      queue->pop_front();
      if (request.asker.expired()) continue;
      ++running_;
      ask_(std::move(request.question),
           lifetime_.Guard([this, asker = std::move(request.asker), done = std::move(request.done),
                            asked_at = loop_.Now()](MetricValue value) mutable {
             --running_;
             if (!asker.expired()) done(std::move(value), asked_at);
             SendWaiting();
           }));
    }
  }
}

}  // namespace cairn::server
