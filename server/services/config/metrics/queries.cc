#include "server/services/config/metrics/queries.h"

#include <algorithm>

namespace cairn::server {
namespace {

constexpr int kRequestsAtOnce = 4, kSlowRequestsAtOnce = 2;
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
    if (entry->is_asking) continue;
    const auto is_answered = [](const std::optional<MetricValue>& value) {
      return value.has_value() && !absl::IsUnavailable(value->status());
    };
    if (is_answered(reading.latest) && !is_answered(reading.before) && !entry->has_tried_before) {
      Ask({metric.query(), start_ms}, entry);
    } else if (!reading.latest.has_value() ||
               now - reading.asked_at >= (hurries ? kTimeInAHurry : kTimeBetweenQuestions)) {
      Ask({metric.query()}, entry);
    }
  }
  SendWaiting();
  return readings;
}

void MetricQueries::Ask(MetricQuestion question, const std::shared_ptr<Subscription::Entry>& entry) {
  entry->is_asking = true;
  entry->has_tried_before = question.time_ms.has_value();
  auto note = [this, &own = *entry](MetricValue value, absl::Duration asked_at) {
    own.is_asking = false;
    own.was_slow = loop_.Now() - asked_at > kTimeOfTrial;
    if (own.has_tried_before) {
      own.reading.before = std::move(value);
    } else {
      own.reading = {std::move(value), asked_at, true, own.reading.before};
    }
  };
  (entry->was_slow ? slow_ : of_rollouts_).push_back({std::move(question), entry, std::move(note)});
}

void MetricQueries::Try(const v1::RolloutGuard& guard, TrialDone done) {
  const auto count = static_cast<size_t>(guard.metrics_size());
  if (!has_source() || count == 0) {
    return done(std::vector<MetricValue>(
        count, absl::FailedPreconditionError("this member has no --prometheus-url: set it on all members")));
  }
  const std::shared_ptr<Trial> trial = trials_.emplace_back(std::make_shared<Trial>(Trial{
      std::vector<MetricValue>(count, absl::UnavailableError("its query got no answer within two seconds")),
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
  for (std::deque<Request>* queue : {&of_rollouts_, &of_trials_, &slow_}) {
    const int slow = queue == &slow_ ? 1 : 0;
    while (!queue->empty() && (queue->front().asker.expired() ||
                               (running_ < kRequestsAtOnce && running_slow_ + slow <= kSlowRequestsAtOnce))) {
      Request request = std::move(queue->front());
      queue->pop_front();
      if (request.asker.expired()) continue;
      ++running_;
      running_slow_ += slow;
      ask_(std::move(request.question),
           lifetime_.Guard([this, slow, asker = std::move(request.asker), done = std::move(request.done),
                            asked_at = loop_.Now()](MetricValue value) mutable {
             --running_;
             running_slow_ -= slow;
             if (!asker.expired()) done(std::move(value), asked_at);
             SendWaiting();
           }));
    }
  }
}

}  // namespace cairn::server
