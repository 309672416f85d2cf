#include "server/core/guard/integrity_scan.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace cairn::server {
namespace {

// A look at stored events that has not answered by then never will: its store has gone.
constexpr absl::Duration kAnswerLimit = absl::Minutes(5);

}  // namespace

void IntegrityScan::After(absl::Duration delay, void (IntegrityScan::*step)()) {
  timer_ = kernel_.loop().After(delay, [this, step] { (this->*step)(); });
}

void IntegrityScan::BeginPass() {
  next_ = storage::EventPosition();
  next_entry_ = raft::LogIndex();
  events_ = bytes_ = log_entries_ = 0;
  report_.running = true;
  Step();
}

void IntegrityScan::Step() {
  After(kAnswerLimit, &IntegrityScan::BeginPass);
  kernel_.store().CheckEvents(next_, options_.step_bytes,
                              lifetime_.Guard([this, look = ++awaited_](storage::CheckedEvents found) {
                                if (look == awaited_) OnChecked(found);
                              }));
}

void IntegrityScan::OnChecked(const storage::CheckedEvents& found) {
  ++awaited_;
  events_ += found.events;
  bytes_ += found.bytes;
  next_ = found.next;
  if (!found.status.ok()) return EndPass(found.status);
  found.end ? Hash() : After(options_.step_interval, &IntegrityScan::Step);
}

void IntegrityScan::Hash() {
  timer_.reset();  // it always answers, however long a large store takes
  kernel_.HashKv(
      kernel_.own(), storage::Revision(0),
      lifetime_.Guard([this, look = ++awaited_](storage::Result&& result) {
        if (look != awaited_) return;
        // A member in quarantine answers the same, and is looked at again when it has another state.
        if (result.error == ClientError::kCorrupt && kernel_.GetIntegrity().quarantine.empty()) {
          return EndPass(absl::DataLossError("the value of a key that can still be read is gone or damaged"));
        }
        etcdserverpb::HashKVResponse response;
        if (result.error == ClientError::kOk && response.ParseFromString(result.body)) {
          report_.hash = response.hash();
          report_.revision = storage::Revision(response.hash_revision());
        }
        CheckLog();
      }));
}

void IntegrityScan::CheckLog() {
  kernel_.CheckLog(next_entry_, options_.step_bytes,
                   lifetime_.Guard([this, look = ++awaited_](const storage::CheckedEntries& found) {
                     if (look == awaited_) OnLogChecked(found);
                   }));
}

void IntegrityScan::OnLogChecked(const storage::CheckedEntries& found) {
  log_entries_ += found.entries;
  next_entry_ = found.next;
  if (found.status.ok() && !found.end) return After(options_.step_interval, &IntegrityScan::CheckLog);
  if (!found.status.ok()) {
    log_.Error("the log is damaged, and will be cut behind that: the state has what stood there",
               {{"reason", found.status}, {"index", next_entry_.value()}});
  }
  EndPass(absl::OkStatus());
}

void IntegrityScan::EndPass(const absl::Status& status) {
  ++awaited_;
  ++report_.passes;
  report_.ended_at = absl::Now();
  report_.events = events_;
  report_.bytes = bytes_;
  report_.log_entries = log_entries_;
  report_.damage = status;
  report_.running = false;
  After(status.ok() ? options_.interval : options_.first_after, &IntegrityScan::BeginPass);
  if (status.ok()) {
    return log_.Info(
        "all of the stored state verified",
        {{"events", report_.events}, {"bytes", report_.bytes}, {"log_entries", report_.log_entries}});
  }
  log_.Error("stored data is damaged", {{"reason", status}, {"revision", next_.main.value()}});
  if (const absl::Status rebuilt = kernel_.ReportDamage(status); !rebuilt.ok()) {
    log_.Error("this member goes on with its damaged data", {{"reason", rebuilt}});
  }
}

void IntegrityScan::Tick() {
  const uint64_t installed = kernel_.GetStats().snapshots_installed;
  if (installed == std::exchange(snapshots_installed_, installed)) return;
  ++awaited_;
  report_.running = false;
  report_.damage = absl::OkStatus();
  After(options_.first_after, &IntegrityScan::BeginPass);
}

std::optional<std::string> IntegrityScan::Problem() const {
  if (report_.damage.ok()) return std::nullopt;
  return absl::StrCat("cairn: stored data is damaged: ", report_.damage.message());
}

}  // namespace cairn::server
