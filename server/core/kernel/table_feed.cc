#include "server/core/kernel/table_feed.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/etcd/kv.pb.h"

namespace cairn::server {

using storage::RevisionEvents;

namespace {

constexpr absl::Duration kScanSlice = absl::Milliseconds(2);
constexpr absl::Duration kScanRetry = absl::Seconds(1);

}  // namespace

TableFeed::TableFeed(MemberKernel& kernel, std::string prefix, Owner& owner)
    : kernel_(kernel), prefix_(std::move(prefix)), owner_(owner) {}

void TableFeed::Start() {
  kernel_.AddSystemListener(kernel_.own(), this);
  BeginScan(kernel_.store());
}

TableFeed::~TableFeed() { kernel_.RemoveSystemListener(this); }

void TableFeed::Stop() {
  stopped_ = true;
  Refuse(Stopping());
}

void TableFeed::SetOutOfService(std::string_view reason) {
  if (stopped_) return;
  if (reason.empty()) return Refuse(absl::OkStatus());
  Refuse(absl::UnavailableError(
      absl::StrCat("this member serves nothing: ", std::string(reason), "; use another")));
}

void TableFeed::Refuse(const absl::Status& why) {
  serving_ = why;
  if (!why.ok()) owner_.FailAll(why);
}

// --- Reading it from the store ---

void TableFeed::BeginScan(storage::Store& store) {
  ready_ = false;
  applied_meanwhile_.clear();
  owner_.OnReading(store.revision());
  scan_ = store.StartScan({{.space = storage::Space::kSystem, .prefix = prefix_}},
                          [this](storage::Space, std::string_view key, const storage::TableValue& value) {
                            if (value.version != 0) owner_.OnStored(key, *value.bytes, value.mod_revision);
                            return true;
                          });
  kernel_.loop().Post(lifetime_.Guard([this, scan = ++scan_number_] { ScanSlice(scan); }));
}

void TableFeed::ScanSlice(uint64_t scan) {
  if (scan_ == nullptr || scan != scan_number_) return;  // the store has left
  const std::function<void()> go_on = lifetime_.Guard([this, scan] { ScanSlice(scan); });
  switch (scan_->Resume(kScanSlice, go_on)) {
    case storage::ReadRun::Step::kWait:
      return;
    case storage::ReadRun::Step::kYield:
      return kernel_.loop().Post(go_on);
    case storage::ReadRun::Step::kDone:
      return EndScan();
  }
}

void TableFeed::EndScan() {
  const storage::Result result = scan_->TakeResult();
  scan_.reset();
  if (result.error != ClientError::kOk) {
    // Damaged data: the state is about to be replaced. Until it is, there is no view.
    retry_timer_ = kernel_.loop().After(kScanRetry, [this] {
      if (!ready_ && scan_ == nullptr) BeginScan(kernel_.store());
    });
    return;
  }
  Apply(std::exchange(applied_meanwhile_, {}));
  ready_ = true;
  owner_.OnRead();
}

// --- Following what is applied ---

bool TableFeed::IsOurs(const storage::Event& event) const {
  return event.space == storage::Space::kSystem && std::string_view(event.key).starts_with(prefix_);
}

void TableFeed::OnApplied(std::span<const RevisionEvents> events) {
  if (events.empty()) return;
  if (ready_) return Apply(events);
  for (const RevisionEvents& revision : events) {
    RevisionEvents kept{.revision = revision.revision, .events = {}, .author = revision.author};
    revision.ForEach(storage::Space::kSystem, [&](const storage::Event& event) {
      if (IsOurs(event)) kept.events.push_back(event);
    });
    if (!kept.events.empty() || &revision == &events.back()) applied_meanwhile_.push_back(std::move(kept));
  }
}

void TableFeed::Apply(std::span<const RevisionEvents> events) {
  if (events.empty()) return;
  for (const RevisionEvents& revision : events) {
    author_ = revision.author.get();
    revision.ForEach(storage::Space::kSystem, [&](const storage::Event& event) {
      if (!IsOurs(event)) return;
      mvccpb::Event parsed;
      CAIRN_CHECK(parsed.ParseFromString(*event.wire)) << "an event that was applied does not parse";
      const std::string_view value = parsed.kv().value();
      owner_.OnChanged(parsed.kv().key(), event.is_delete ? nullptr : &value, revision.revision);
    });
  }
  author_ = nullptr;
  owner_.OnAdvanced(events.back().revision);
}

void TableFeed::OnStateLeaving() {
  scan_.reset();
  retry_timer_.reset();
  owner_.OnLeaving(std::exchange(ready_, false));
}

void TableFeed::OnStateReplaced() { BeginScan(kernel_.store()); }

}  // namespace cairn::server
