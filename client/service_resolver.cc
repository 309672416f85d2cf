#include "client/service_resolver.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/backoff.h"
#include "client/snapshot_envelope.h"

namespace cairn::client {
namespace {

// The file rests after each write, and a long list longer. Writing then takes a small share of the CPU.
std::chrono::microseconds PauseAfterWriting(size_t instances) {
  return std::chrono::microseconds(std::max<size_t>(500'000, 500 * instances));
}

}  // namespace

absl::StatusOr<std::unique_ptr<ServiceResolver>> ServiceResolver::Start(Client& client,
                                                                        ServiceResolverOptions options) {
  if (options.service.empty()) return absl::InvalidArgumentError("a resolver needs the name of a service");
  std::unique_ptr<ServiceResolver> resolver(new ServiceResolver(client, std::move(options)));
  return resolver;
}

ServiceResolver::ServiceResolver(Client& client, ServiceResolverOptions options)
    : options_(std::move(options)), watcher_(client, Watch()), state_(std::make_shared<ServiceState>()) {
  if (!options_.snapshot_file.empty()) {
    absl::StatusOr<ServiceSnapshot> snapshot = ReadServiceSnapshot(options_.snapshot_file, What());
    if (snapshot.ok()) {
      auto state = std::make_shared<ServiceState>();
      state->source = ServiceState::Source::kSnapshot;
      state->revision = last_revision_ = snapshot->revision;
      state->instances = std::move(snapshot->instances);
      snapshot_known_at_ = snapshot->known_at;
      state_ = std::move(state);
    } else if (!absl::IsNotFound(snapshot.status())) {
      snapshot_status_ = snapshot.status();
    }
    keeper_ = std::thread([this] { KeepSnapshot(); });
  }
  follower_ = std::thread([this] { Follow(); });
}

ServiceResolver::~ServiceResolver() {
  watcher_.Cancel();
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  follower_.join();
  {
    const std::lock_guard lock(mutex_);
    settled_ = true;
  }
  changed_.notify_all();
  stopped_.notify_all();
  if (keeper_.joinable()) keeper_.join();
}

v1::DiscoverRequest ServiceResolver::What() const {
  v1::DiscoverRequest what;
  what.set_namespace_(options_.name_space);
  what.set_service(options_.service);
  *what.mutable_selector() = options_.selector;
  return what;
}

v1::WatchRequest ServiceResolver::Watch() const {
  v1::WatchRequest watch;
  watch.set_namespace_(options_.name_space);
  watch.set_service(options_.service);
  *watch.mutable_selector() = options_.selector;
  watch.set_client_name(options_.client_name);
  return watch;
}

std::shared_ptr<const ServiceState> ServiceResolver::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

absl::Duration ServiceResolver::age() const {
  const std::lock_guard lock(mutex_);
  switch (state_->source) {
    case ServiceState::Source::kNone:
      return absl::InfiniteDuration();
    case ServiceState::Source::kSnapshot:
      return std::max(absl::Now() - snapshot_known_at_, absl::ZeroDuration());
    case ServiceState::Source::kCluster:
      return lost_at_.has_value() ? absl::Now() - *lost_at_ : watcher_.silence();
  }
  return absl::InfiniteDuration();
}

absl::Status ServiceResolver::WaitUntilReady(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, absl::ToChronoMicroseconds(timeout), [this] {
    return state_->source == ServiceState::Source::kCluster || !watch_status_.ok();
  });
  if (!watch_status_.ok()) return watch_status_;
  if (state_->source != ServiceState::Source::kNone) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("nothing is known of service ", options_.service,
                                             ": no member has answered within ",
                                             absl::FormatDuration(timeout)));
}

absl::Status ServiceResolver::watch_status() const {
  const std::lock_guard lock(mutex_);
  return watch_status_;
}

absl::Status ServiceResolver::snapshot_status() const {
  const std::lock_guard lock(mutex_);
  return snapshot_status_;
}

void ServiceResolver::Follow() {
  for (absl::Duration pause = kFirstPauseAfterRefusal;;) {
    absl::StatusOr<ServiceUpdate> update = watcher_.Next();
    SetWatchStatus(update.status());
    if (update.ok()) {
      pause = kFirstPauseAfterRefusal;
      Apply(*std::move(update));
      continue;
    }
    if (!options_.on_watch_status) return;
    std::unique_lock lock(mutex_);
    if (changed_.wait_for(lock, absl::ToChronoMicroseconds(WithJitter(pause)), [this] { return stopping_; }))
      return;
    pause = std::min(pause * 2, kLongestPauseAfterRefusal);
  }
}

void ServiceResolver::SetWatchStatus(const absl::Status& status) {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_ || absl::IsCancelled(status) || status == watch_status_) return;
    watch_status_ = status;
  }
  changed_.notify_all();
  if (options_.on_watch_status) options_.on_watch_status(status);
}

// Returns true if the time of the lost instances has just ended.
bool ServiceResolver::UpdateLost(const ServiceUpdate& update) {
  const std::lock_guard lock(mutex_);
  const bool has_gone_back = update.full_state && update.revision < last_revision_;
  last_revision_ = update.revision;
  if (has_gone_back) {
    lost_ = state_->instances;
    if (!lost_at_.has_value()) lost_at_ = absl::Now();
  }
  if (!lost_at_.has_value()) return false;
  for (const v1::InstanceChange& change : update.changes) lost_.Erase(change.instance().id());
  if (!lost_.empty() && absl::Now() < *lost_at_ + options_.keep_lost_for) return false;
  lost_ = {};
  lost_at_.reset();
  return true;
}

void ServiceResolver::Apply(ServiceUpdate update) {
  const bool drops_lost = UpdateLost(update);
  std::vector<v1::Instance> all;
  for (v1::InstanceChange& change : update.changes) {
    if (change.removed()) {
      instances_.Erase(change.instance().id());
    } else if (update.full_state) {
      all.push_back(std::move(*change.mutable_instance()));
    } else {
      instances_.Put(std::move(*change.mutable_instance()));
    }
  }
  if (update.full_state) instances_ = InstanceSet(std::move(all));
  if (!update.full_state && update.changes.empty() && !drops_lost) return;  // progress
  auto state = std::make_shared<ServiceState>();
  state->source = ServiceState::Source::kCluster;
  state->revision = update.revision;
  state->instances = lost_.empty() ? instances_ : lost_;
  if (!lost_.empty()) {
    for (const v1::Instance& instance : instances_) state->instances.Put(instance);
  }
  {
    const std::lock_guard lock(mutex_);
    state_ = state;
    unsaved_ = true;
  }
  changed_.notify_all();
  if (options_.on_change) options_.on_change(*state);
}

void ServiceResolver::KeepSnapshot() {
  std::unique_lock lock(mutex_);
  for (bool last = false; !last;) {
    changed_.wait_for(lock, kSnapshotRefresh, [this] { return settled_ || unsaved_; });
    // What was from the file, or is not known to be current, is not written: its time would be wrong.
    const bool current = state_->source == ServiceState::Source::kCluster && !lost_at_.has_value() &&
                         (unsaved_ || watcher_.silence() == absl::ZeroDuration());
    last = settled_;
    unsaved_ = false;
    if (!current) continue;
    const std::shared_ptr<const ServiceState> state = state_;
    // The service's last change may be so old that an empty cluster soon passes its revision.
    const int64_t revision = last_revision_;
    lock.unlock();
    absl::Status written = WriteServiceSnapshot(
        options_.snapshot_file, {What(), revision, state->instances, absl::Now() - watcher_.silence()});
    lock.lock();
    snapshot_status_ = std::move(written);
    changed_.notify_all();
    if (!last)
      stopped_.wait_for(lock, PauseAfterWriting(state->instances.size()), [this] { return settled_; });
  }
}

}  // namespace cairn::client
