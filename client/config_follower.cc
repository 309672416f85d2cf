#include "client/config_follower.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <random>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/backoff.h"
#include "client/snapshot_envelope.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

// A report that was not counted is sent again: the watch may just be on its way.
constexpr std::chrono::milliseconds kFirstReportPause{100};
constexpr std::chrono::milliseconds kLongestReportPause{5'000};
constexpr absl::Duration kLongestWait = absl::Hours(24 * 365);  // what clocks can add
constexpr size_t kReasonBytes = 1024;                           // proto/cairn/v1/config.proto

constexpr char kRestartPayload[] = "cairn/needs-restart";
constexpr absl::Duration kClosingTimeLimit = absl::Seconds(2);

std::string NewRunId() {
  std::random_device random;
  return absl::StrCat(absl::Hex(random(), absl::kZeroPad8), absl::Hex(random(), absl::kZeroPad8));
}

absl::Status NotCounted() { return absl::UnavailableError("the report has not been counted yet"); }

// The API takes only UTF-8.
std::string Reason(const absl::Status& status) {
  return RepairedText(std::string(status.message()), kReasonBytes);
}

}  // namespace

absl::Status NeedsRestart(std::string_view why) {
  absl::Status status = absl::FailedPreconditionError(std::string(why));
  status.SetPayload(kRestartPayload, absl::Cord());
  return status;
}

const std::string* Configuration::Find(const std::string& key) const {
  const auto found = items.find(key);
  return found == items.end() || found->second.withheld() ? nullptr : &found->second.value();
}

bool Configuration::HasValueOfSecret() const {
  return std::ranges::any_of(
      items, [](const auto& entry) { return entry.second.secret() && !entry.second.withheld(); });
}

std::string Configuration::LoggableReason(std::string_view reason) const {
  if (!HasValueOfSecret()) return std::string(reason);
  return "the reason is withheld, because it may quote a secret: see cairn config clients or describe with "
         "--reveal";
}

absl::StatusOr<std::unique_ptr<ConfigFollower>> ConfigFollower::Start(Client& client,
                                                                      ConfigFollowerOptions options) {
  if (options.name_space.empty()) {
    return absl::InvalidArgumentError("a configuration needs a namespace: tenant/environment/application");
  }
  std::unique_ptr<ConfigFollower> follower(new ConfigFollower(client, std::move(options)));
  return follower;
}

ConfigFollower::ConfigFollower(Client& client, ConfigFollowerOptions options)
    : options_(std::move(options)),
      run_id_(NewRunId()),
      calls_(client),
      watcher_(client, Watch(), [this] { OnOpened(); }),
      state_(std::make_shared<Configuration>()) {
  if (!options_.snapshot_file.empty()) {
    absl::StatusOr<ConfigSnapshot> snapshot = ReadConfigSnapshot(options_.snapshot_file, options_.name_space);
    if (snapshot.ok()) {
      auto state = std::make_shared<Configuration>();
      state->source = Configuration::Source::kSnapshot;
      state->version = std::move(snapshot->version);
      state->release = snapshot->release;
      state->revision = snapshot->revision;
      state->items = std::move(snapshot->items);
      snapshot_known_at_ = snapshot->known_at;
      state_ = std::move(state);
    } else if (!absl::IsNotFound(snapshot.status())) {
      snapshot_status_ = snapshot.status();
    }
  }
  if (!options_.client.id().empty()) reporter_ = std::thread([this] { SendReports(); });
  applier_ = std::thread([this] { ApplyPending(); });
  follower_ = std::thread([this] { Follow(); });
}

ConfigFollower::~ConfigFollower() {
  {  // This comes first, because an `apply` that the program's end interrupts is no rejection.
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (std::uncaught_exceptions() == 0 && !has_failed_) SayClosing();
  watcher_.Cancel();
  follower_.join();
  applier_.join();
  if (reporter_.joinable()) reporter_.join();
}

v1::WatchConfigRequest ConfigFollower::Watch() const {
  v1::WatchConfigRequest watch;
  watch.set_namespace_(options_.name_space);
  *watch.mutable_client() = options_.client;
  if (!options_.client.id().empty()) watch.mutable_client()->set_run_id(run_id_);
  watch.set_client_name(options_.client_name);
  watch.set_withhold_secrets(options_.withhold_secrets);
  return watch;
}

std::shared_ptr<const Configuration> ConfigFollower::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

absl::Duration ConfigFollower::age() const {
  const std::lock_guard lock(mutex_);
  switch (state_->source) {
    case Configuration::Source::kNone:
      return absl::InfiniteDuration();
    case Configuration::Source::kSnapshot:
      return std::max(absl::Now() - snapshot_known_at_, absl::ZeroDuration());
    case Configuration::Source::kCluster:
      return unknown_since_.has_value() ? absl::Now() - *unknown_since_ : watcher_.silence();
  }
  return absl::InfiniteDuration();
}

absl::Status ConfigFollower::WaitUntilReady(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, absl::ToChronoMicroseconds(std::min(timeout, kLongestWait)), [this] {
    return answer_.has_value() || unknown_since_.has_value() || !watch_status_.ok();
  });
  if (!watch_status_.ok()) return watch_status_;
  if (state_->source != Configuration::Source::kNone) return absl::OkStatus();
  if (answer_.has_value()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the configuration of ", options_.name_space,
                     " was refused here: ", std::string(answer_->message())));
  }
  return absl::UnavailableError(absl::StrCat("nothing is known of the configuration of ", options_.name_space,
                                             ": no member has answered within ",
                                             absl::FormatDuration(timeout)));
}

absl::Status ConfigFollower::WaitUntilReported(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  const bool reported = changed_.wait_for(
      lock, absl::ToChronoMicroseconds(std::min(timeout, kLongestWait)),
      [this] { return !applying_ && (options_.client.id().empty() || report_number_ == report_counted_); });
  return reported || !report_status_.ok() ? report_status_ : NotCounted();
}

absl::Status ConfigFollower::watch_status() const {
  const std::lock_guard lock(mutex_);
  return watch_status_;
}

bool ConfigFollower::keeps_unknown_release() const {
  const std::lock_guard lock(mutex_);
  return unknown_since_.has_value();
}

absl::Status ConfigFollower::report_status() const {
  const std::lock_guard lock(mutex_);
  return report_status_;
}

absl::Status ConfigFollower::snapshot_status() const {
  const std::lock_guard lock(mutex_);
  return snapshot_status_;
}

// --- Following ---

void ConfigFollower::Follow() {
  for (absl::Duration pause = kFirstPauseAfterRefusal;;) {
    absl::StatusOr<ConfigUpdate> update = watcher_.Next();
    SetWatchStatus(update.status());
    if (update.ok()) {
      pause = kFirstPauseAfterRefusal;
      if (!update->progress()) Take(*std::move(update));
      continue;
    }
    if (!options_.on_watch_status) return;
    std::unique_lock lock(mutex_);
    if (changed_.wait_for(lock, absl::ToChronoMicroseconds(WithJitter(pause)), [this] { return stopping_; }))
      return;
    pause = std::min(pause * 2, kLongestPauseAfterRefusal);
  }
}

void ConfigFollower::SetWatchStatus(const absl::Status& status) {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_ || absl::IsCancelled(status) || status == watch_status_) return;
    watch_status_ = status;
  }
  changed_.notify_all();
  if (options_.on_watch_status) options_.on_watch_status(status);
}

bool ConfigFollower::KeepsRelease(const ConfigUpdate& update) {
  {
    const std::lock_guard lock(mutex_);
    if (!update.unknown_namespace || (state_->release == 0 && received_.release == 0)) {
      unknown_since_.reset();
      return false;
    }
    if (unknown_since_.has_value()) return true;
    unknown_since_ = absl::Now();
  }
  changed_.notify_all();
  if (options_.on_unknown_namespace) options_.on_unknown_namespace();
  return true;
}

void ConfigFollower::Take(ConfigUpdate update) {
  const bool keeps_release = KeepsRelease(update);
  if (update.full_state) received_.items.clear();
  for (const std::string& key : update.removed) received_.items.erase(key);
  for (v1::ConfigItem& item : update.items) {
    std::string key = item.key();
    received_.items.insert_or_assign(std::move(key), std::move(item));
  }
  if (keeps_release) return;
  received_.source = Configuration::Source::kCluster;
  received_.version = update.version;
  received_.release = update.release;
  received_.revision = update.revision;
  const std::lock_guard lock(mutex_);
  pending_ = std::make_shared<const Configuration>(received_);
  changed_.notify_all();
}

void ConfigFollower::ApplyPending() {
  std::unique_lock lock(mutex_);
  for (std::shared_ptr<const Configuration> unavailable;;) {
    const auto is_due = [this] { return stopping_ || pending_ != nullptr; };
    if (unavailable == nullptr) {
      while (!changed_.wait_for(lock, kSnapshotRefresh, is_due)) {
        // What was from the file, or is not known to be current, is not written: its time would be wrong.
        if (state_->source == Configuration::Source::kCluster && !unknown_since_.has_value() &&
            watcher_.silence() == absl::ZeroDuration())
          WriteSnapshot(lock);
      }
    } else if (!changed_.wait_for(lock, absl::ToChronoMicroseconds(std::min(options_.retry, kLongestWait)),
                                  is_due)) {
      pending_ = unavailable;
    }
    changed_.wait_for(lock, absl::ToChronoMicroseconds(std::min(options_.debounce, kLongestWait)),
                      [this] { return stopping_; });
    if (stopping_) {
      if (!snapshot_status_.ok() && state_->source == Configuration::Source::kCluster) WriteSnapshot(lock);
      return;
    }
    const std::shared_ptr<const Configuration> next = std::exchange(pending_, nullptr);
    applying_ = true;
    lock.unlock();
    const absl::Status said = options_.apply ? options_.apply(*next) : absl::OkStatus();
    const bool needs_restart = said.GetPayload(kRestartPayload).has_value();
    const absl::Status answer = needs_restart ? absl::OkStatus() : said;
    v1::ReportConfigRequest report;
    report.set_namespace_(options_.name_space);
    report.set_client_id(options_.client.id());
    report.set_run_id(run_id_);
    report.set_version(next->version);
    report.set_rejected(!answer.ok());
    report.set_reason(Reason(said));
    if (needs_restart) report.set_needs_restart(true);
    lock.lock();
    if (answer.ok()) {
      state_ = next;
      // A rollout goes on after the report, so a restart during an outage must find that release in the file.
      WriteSnapshot(lock);
    }
    applying_ = false;
    if (is_silenced_ && !answer.ok()) continue;
    unavailable = absl::IsUnavailable(answer) ? next : nullptr;
    answer_ = absl::Status(answer.code(), next->LoggableReason(std::string(answer.message())));
    report_ = std::move(report);
    ++report_number_;
    if (!options_.client.id().empty()) report_status_ = NotCounted();
    changed_.notify_all();
  }
}

// --- Reporting ---

void ConfigFollower::OnOpened() {
  const std::lock_guard lock(mutex_);
  if (report_.has_value()) ++report_number_;  // that member does not know of it
  changed_.notify_all();
}

void ConfigFollower::SetUnhealthy(std::string_view why) {
  // Lists show the reason in one line.
  std::string reason = Reason(absl::UnknownError(std::string(why)));
  std::ranges::replace_if(reason, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  SetHealth(std::move(reason));
}

void ConfigFollower::SetHealthy() { SetHealth(std::nullopt); }

void ConfigFollower::SetHealth(std::optional<std::string> ailment) {
  const std::lock_guard lock(mutex_);
  if (ailment_ == ailment) return;
  ailment_ = std::move(ailment);
  ReportAgain();
}

void ConfigFollower::NoteRestarted() {
  const std::lock_guard lock(mutex_);
  if (!report_.has_value() || !report_->needs_restart()) return;
  report_->clear_needs_restart();
  report_->clear_reason();
  ReportAgain();
}

void ConfigFollower::ReportAgain() {
  if (!report_.has_value() || options_.client.id().empty()) return;
  ++report_number_;
  report_status_ = NotCounted();
  changed_.notify_all();
}

void ConfigFollower::SayClosing() {
  if (options_.client.id().empty()) return;
  if (const std::lock_guard lock(mutex_); pending_ == nullptr && !applying_ && !answer_.has_value()) return;
  v1::ReportConfigRequest request;
  request.set_namespace_(options_.name_space);
  request.set_client_id(options_.client.id());
  request.set_run_id(run_id_);
  request.set_closing(true);
  const auto send = [&request](grpc::ClientContext& context, const Endpoint& endpoint) {
    v1::ReportConfigResponse response;
    return endpoint.config().ReportConfig(&context, request, &response);
  };
  calls_.client().RunBeforeClosing(kClosingTimeLimit, send);
}

void ConfigFollower::SendReports() {
  std::unique_lock lock(mutex_);
  for (std::chrono::milliseconds pause = kFirstReportPause;;) {
    changed_.wait(lock, [this] { return stopping_ || report_number_ != report_counted_; });
    if (stopping_) return;
    const uint64_t number = report_number_;
    v1::ReportConfigRequest report = *report_;
    if (ailment_.has_value()) report.set_unhealthy(true);
    if (ailment_.has_value() && !report.rejected()) report.set_reason(*ailment_);
    lock.unlock();
    const absl::StatusOr<v1::ReportConfigResponse> response = calls_.Report(report);
    lock.lock();
    if (response.ok() && response->counted()) {
      report_counted_ = number;
      pause = kFirstReportPause;
      if (number == report_number_) report_status_ = absl::OkStatus();
      changed_.notify_all();
      continue;
    }
    report_status_ = response.ok() ? NotCounted() : response.status();
    const bool superseded =
        changed_.wait_for(lock, pause, [this, number] { return stopping_ || number != report_number_; });
    pause = superseded ? kFirstReportPause : std::min(pause * 2, kLongestReportPause);
  }
}

// --- The file ---

void ConfigFollower::WriteSnapshot(std::unique_lock<std::mutex>& lock) {
  if (options_.snapshot_file.empty()) return;
  const std::shared_ptr<const Configuration> state = state_;
  lock.unlock();
  absl::Status written =
      WriteConfigSnapshot(options_.snapshot_file, {.name_space = options_.name_space,
                                                   .version = state->version,
                                                   .release = state->release,
                                                   .revision = state->revision,
                                                   .items = state->items,
                                                   .known_at = absl::Now() - watcher_.silence()});
  lock.lock();
  snapshot_status_ = std::move(written);
}

}  // namespace cairn::client
