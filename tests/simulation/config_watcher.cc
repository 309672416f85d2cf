#include "tests/simulation/config_watcher.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::sim {
namespace {

constexpr absl::Duration kShortestThought = absl::Milliseconds(5);
constexpr absl::Duration kLongestThought = absl::Milliseconds(900);

}  // namespace

ConfigItemState StateOf(const cairn::v1::ConfigItem& item) {
  return {item.value(), item.hidden(), item.release()};
}

std::map<std::string, uint64_t> ReleasesOf(const std::string& version) {
  std::map<std::string, uint64_t> releases;
  const auto parsed = server::ConfigChain::ParseVersion(version);
  CAIRN_CHECK(parsed.has_value()) << "a version does not parse: " << version;
  for (const server::ReleaseName& release : *parsed) releases[release.name_space] = release.number;
  return releases;
}

void Fill(const ConfigReader& reader, cairn::v1::ConfigClientIdentity* client) {
  client->set_id(reader.id);
  (*client->mutable_labels())["canary"] = reader.canary ? "yes" : "no";
}

void ConfigWatcher::Connect(Member& member, server::ConfigService& service) {
  cairn::v1::WatchConfigRequest request;
  request.set_namespace_(name_space_);
  Fill(reader_, request.mutable_client());
  request.set_after_version(version_);
  request.set_after_revision(revision_);
  ++connection_;
  ended_ = false;
  under_way_ = false;
  reported_ = false;
  counted_at_ = absl::InfiniteDuration();
  auto watch = service.Watch(Caller::Anonymous(), std::move(request), "10.0.0.1:40000", this);
  if (!watch.ok()) return;
  watch_ = *std::move(watch);
  member_ = &member;
}

void ConfigWatcher::Disconnect(bool forget) {
  watch_.reset();
  member_ = nullptr;
  full_ = false;
  counted_at_ = absl::InfiniteDuration();
  if (!forget) return;
  items_.clear();
  version_.clear();
  revision_ = 0;
}

void ConfigWatcher::Tend() {
  if (ended_) return Disconnect(/*forget=*/false);
  if (watch_ == nullptr) return;
  if (std::exchange(full_, false)) watch_->Resume();
  if (!version_.empty() && talks_ && !reported_ && world_.scheduler.now() >= report_at_) Report();
}

bool ConfigWatcher::OnResponse(std::shared_ptr<const std::string> bytes) {
  cairn::v1::WatchConfigResponse response;
  CAIRN_CHECK(response.ParseFromString(*bytes)) << "a watch's response does not parse";
  if (!std::exchange(under_way_, true)) {
    next_ = response.full_state() ? ConfigItems() : items_;
  }
  for (const cairn::v1::ConfigItem& item : response.items()) next_[item.key()] = StateOf(item);
  for (const std::string& key : response.removed()) next_.erase(key);
  full_ = world_.dice.Chance(0.1);
  if (!response.complete()) return !full_;
  under_way_ = false;
  items_ = next_;
  if (!response.version().empty()) {
    version_ = response.version();
    reported_ = false;
    counted_at_ = absl::InfiniteDuration();
    talks_ = world_.dice.Chance(0.85) || finished_;
    report_at_ = world_.scheduler.now() + world_.dice.Spread(kShortestThought, kLongestThought);
  }
  const int64_t revision = response.header().revision();
  world_.history.Shown(reader_, ShownAt(revision), revision_, "a watch");
  revision_ = revision;
  return !full_;
}

ConfigShown ConfigWatcher::ShownAt(int64_t revision) const {
  return {name_space_, revision, ReleasesOf(version_), items_};
}

uint64_t ConfigWatcher::release() const { return ReleasesOf(version_)[name_space_]; }

absl::Duration ConfigWatcher::RejectedSince(uint64_t rejected) const {
  const auto verdict = items_.find(std::string(kVerdict));
  const bool bad = verdict != items_.end() && absl::EndsWith(verdict->second.value, std::string(kBad));
  const bool charged = bad && release() == rejected && !applied_.contains(rejected);
  return watch_ != nullptr && charged ? counted_at_ : absl::InfiniteDuration();
}

void ConfigWatcher::Report() {
  reported_ = true;
  cairn::v1::ReportConfigRequest request;
  request.set_namespace_(name_space_);
  request.set_client_id(reader_.id);
  request.set_version(version_);
  const auto verdict = items_.find(std::string(kVerdict));
  if (verdict != items_.end() && absl::EndsWith(verdict->second.value, std::string(kBad))) {
    // Whichever of them is to blame.
    for (const auto& [name, number] : ReleasesOf(version_)) world_.history.Rejects(name, number, reader_.id);
    request.set_rejected(true);
    request.set_reason("it is bad");
  } else {
    applied_.insert(release());
  }
  auto done = world_.calls.Once<cairn::v1::ReportConfigResponse>(
      [this, version = version_,
       connection = connection_](const absl::StatusOr<cairn::v1::ReportConfigResponse>& answer) {
        if (version != version_ || connection != connection_) return;
        if (answer.ok() && answer->counted()) {
          counted_at_ = world_.scheduler.now();
        } else {
          // Once more: it was lost, or came to a member that did not find the watch.
          reported_ = false;
          report_at_ = world_.scheduler.now() + kShortestThought;
        }
      });
  world_.calls.At([request, done](server::ConfigService& service) {
    service.Report(Caller::Anonymous(), request, done);
  });
}

}  // namespace cairn::sim
