#include "client/bridge/consul_reader.h"

#include <algorithm>
#include <chrono>
#include <mutex>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/bridge/consul_entries.h"
#include "client/bridge/consul_rights.h"
#include "client/bridge/consul_watch.h"
#include "common/http/request_text.h"
#include "common/message_text.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {
namespace {

using ReaderClock = std::chrono::steady_clock;

constexpr size_t kReadingThreads = 8, kServicesInOnePart = 16;
// A changed right or address of a node changes no index, so a round also begins from time to time.
constexpr std::chrono::seconds kRoundAfterChange(10), kRoundAtLatest(60);

// False for names such as "a//b" and "..", which Consul takes but cannot look up.
bool CanBeLookedUp(const std::string& service) {
  const std::vector<std::string> parts = absl::StrSplit(service, '/');
  return std::ranges::none_of(
      parts, [](const std::string& part) { return part.empty() || part == "." || part == ".."; });
}

void MoveNames(size_t count, std::set<std::string>& from, std::set<std::string>* to) {
  for (size_t i = 0; i < count && !from.empty(); ++i) to->insert(from.extract(from.begin()));
}

// Decides when the next round begins, and whether it hurries.
class Rounds {
 public:
  void Note(bool may_be_incomplete, bool has_unknown_change) {
    if (may_be_incomplete) due_ = std::min(due_, began_ + kRoundAfterChange);
    next_hurries_ |= has_unknown_change;
  }
  // Rounds that hurry take at most half of the time.
  bool IsDue() const {
    return left.empty() && ReaderClock::now() >= (next_hurries_ ? std::min(due_, ended_ + took_) : due_);
  }
  void Begin(std::set<std::string> names) {
    left = std::move(names);
    ended_ = began_ = ReaderClock::now();
    due_ = began_ + kRoundAtLatest;
    hurries_ = std::exchange(next_hurries_, false);
  }
  void NoteRead() {
    ended_ = ReaderClock::now();
    took_ = std::min<ReaderClock::duration>(ended_ - began_, std::chrono::seconds(5));
  }
  bool hurries() const { return hurries_ || next_hurries_; }

  std::set<std::string> left;

 private:
  // The first round is due at once, because the watch begins after the first list.
  ReaderClock::time_point began_ = ReaderClock::now() - kRoundAfterChange, ended_ = began_;
  ReaderClock::time_point due_ = began_ + kRoundAtLatest;
  ReaderClock::duration took_ = {};
  bool hurries_ = false, next_hurries_ = false;
};

}  // namespace

absl::StatusOr<ConsulReader::Names> ConsulReader::ReadCatalog() {
  const std::string path = "/v1/catalog/services";
  const absl::StatusOr<Answer> answer = servers_.Ask({.path = path});
  if (!answer.ok()) return answer.status();
  const Fields catalog = ParseWhole(answer->body);
  if (!catalog.is_object() || !answer->headers.contains("x-consul-index")) return NotConsul(path);
  // Consul does not say what it hides, so --except cannot rule it out.
  if (selection_.only.empty() && IsFilteredByRights(*answer))
    return MayNotRead("all services: grant that, or name the services with --only");
  Names names;
  for (const auto& entry : catalog.items()) names.insert(absl::AsciiStrToLower(entry.key()));
  return names;
}

absl::StatusOr<ConsulReader::Names> ConsulReader::AllNames() {
  absl::StatusOr<Names> names = ReadCatalog();
  if (!names.ok()) return names;
  std::erase_if(services_, [&](const auto& entry) {
    const bool is_gone =
        !entry.second.unseen.empty() && entry.second.instances->empty() && !names->contains(entry.first);
    if (is_gone && listing_.unseen.erase(entry.first) > 0) changed_.insert(entry.first);
    return is_gone;
  });
  std::vector<std::string> unlisted;
  for (const std::string& name : selection_.only.empty() ? Names{kProbeName} : selection_.only) {
    if (!names->contains(name) && selection_.has(name) && CanBeLookedUp(name)) unlisted.push_back(name);
  }
  if (!is_cairn_) {
    const absl::StatusOr<bool> has_told = CheckMayRead(servers_, unlisted, {kProbeName});
    if (!has_told.ok()) return has_told.status();
    tells_rights_ = *has_told;
  }
  // cairn refuses the read of a hidden service, and Consul may mark it. Repeated reads of a service that has
  // ended would make cairn think that it has callers.
  if (is_cairn_ ? selection_.only.empty() || services_.empty() : !selection_.only.empty())
    names->insert(unlisted.begin(), unlisted.end());
  for (const auto& [name, service] : services_) names->insert(name);
  names->erase("consul");
  return names;
}

absl::StatusOr<Listing> ConsulReader::Read() {
  absl::StatusOr<Names> names = AllNames();
  if (!names.ok()) return names.status();
  if (absl::Status status = ReadServices(&*names); !status.ok()) return status;
  changed_.clear();
  return listing_;
}

absl::Status ConsulReader::ReadServices(Names* names) {
  Names empty = *names;
  absl::Status status = ReadEach(names);
  const auto has_entries = [this](const std::string& name) { return services_.contains(name); };
  std::erase_if(empty, [&](const std::string& name) {
    return has_entries(name) || !selection_.has(name) || name == "consul";
  });
  if (status.ok() && !is_cairn_ && !empty.empty()) {
    // Consul hides the instances on nodes that a token may not read, but its catalog still names their
    // service.
    const absl::StatusOr<Names> catalog = ReadCatalog();
    status = catalog.status();
    std::erase_if(empty, [&](const std::string& name) { return catalog.ok() && !catalog->contains(name); });
    Names again = empty;  // It may have got its first instance meanwhile.
    if (status.ok()) status = ReadEach(&again);
    std::erase_if(empty, has_entries);
    if (status.ok() && !empty.empty())
      status = MayNotRead("the nodes of the service " + QuotedInMessage(*empty.begin()));
  }
  if (!status.ok()) {
    names->merge(empty);
    return status;
  }
  // The anchor comes last. So a list that lacks instances because the registry is new also lacks the anchor.
  Names anchor = has_shrunk_ ? Names{bridge_names::kService} : Names();
  status = ReadEach(&anchor);
  has_shrunk_ = !status.ok();
  return status;
}

absl::Status ConsulReader::ReadEach(Names* names) {
  names->erase("consul");
  const std::vector<std::string> ordered(names->begin(), names->end());
  std::vector<std::optional<absl::StatusOr<Service>>> read(ordered.size());
  std::atomic<bool> has_failed = false;
  InParallel(ordered.size(), kReadingThreads, [&](size_t i) {
    if (has_failed) return;
    const auto known = services_.find(ordered[i]);
    if (!read[i].emplace(ReadService(ordered[i], known == services_.end() ? Service() : known->second)).ok())
      has_failed = true;
  });
  absl::Status failure;
  for (size_t i = 0; i < ordered.size(); ++i) {
    std::optional<absl::StatusOr<Service>>& service = read[i];
    if (!service.has_value()) continue;
    failure.Update(service->status());
    if (!service->ok()) continue;
    Keep(ordered[i], **std::move(service));
    names->erase(ordered[i]);
  }
  return failure;
}

absl::StatusOr<ConsulReader::Service> ConsulReader::ReadService(const std::string& name,
                                                                const Service& known) const {
  const auto unseen = [&](absl::string_view why) {
    return Service{.instances = known.instances,
                   .unseen = absl::StrCat("cannot read the service ", QuotedInMessage(name), " in ",
                                          is_cairn_ ? "cairn" : "Consul", ": ", why)};
  };
  if (!CanBeLookedUp(name)) return unseen("no URL can express its name");
  const std::string path = "/v1/health/service/" + FormEncoded(name);
  const absl::StatusOr<Answer> answer = servers_.Ask({.path = path});
  // A name that a proxy refuses must not hold up the others.
  if (absl::IsInvalidArgument(answer.status())) return unseen(answer.status().message());
  if (absl::IsPermissionDenied(answer.status()) && name == kProbeName) return MayNotRead("all services");
  if (!answer.ok()) return answer.status();
  if (selection_.has(name) && IsFilteredByRights(*answer))
    return MayNotRead(absl::StrCat("the service ", QuotedInMessage(name), ", or some of its nodes"));
  Service service{.body_hash = std::hash<std::string>()(answer->body), .instances = known.instances};
  if (service.body_hash == known.body_hash) return known;
  std::vector<Instance> instances;
  const auto take = [&](int depth, const Fields& entry) {
    if (depth != 1) return false;
    ++service.entries;
    // Proxies and gateways of a mesh have a kind.
    if (TextIn(FieldIn(entry, "Service"), "Kind").empty())
      instances.push_back(ConsulInstanceOf(entry, is_cairn_));
    return true;
  };
  if (!ParseTaking(answer->body, take).is_array()) return NotConsul(path);
  if (instances == *known.instances) return service;
  if (absl::Status status =
          selection_.has(name) ? CheckVanished(*known.instances, instances) : absl::OkStatus();
      !status.ok())
    return status;
  service.instances = std::make_shared<const std::vector<Instance>>(std::move(instances));
  return service;
}

// Before Consul 1.11, an instance that a new rule hides looks like one that has stopped.
absl::Status ConsulReader::CheckVanished(const std::vector<Instance>& before,
                                         const std::vector<Instance>& after) const {
  if (!tells_rights_) return absl::OkStatus();
  Names services, nodes;
  for (const Instance& instance : before) {
    if (instance.is_original()) nodes.insert(instance.node);
    if (instance.is_original() && after.empty()) services.insert(instance.service);
  }
  for (const Instance& instance : after) nodes.erase(instance.node);
  return CheckMayRead(servers_, {services.begin(), services.end()}, {nodes.begin(), nodes.end()}).status();
}

void ConsulReader::Keep(const std::string& name, Service service) {
  Service& known = services_.try_emplace(name, Service{.instances = nullptr}).first->second;
  const bool is_listed = !service.instances->empty();
  if (known.unseen != service.unseen ||
      (known.instances != service.instances && (is_listed || known.instances != nullptr))) {
    changed_.insert(name);
    has_shrunk_ |= known.instances != nullptr && service.instances->size() < known.instances->size();
    listing_.services.erase(name);
    listing_.unseen.erase(name);
    if (is_listed) listing_.services[name] = service.instances;
    if (!service.unseen.empty()) listing_.unseen[name] = service.unseen;
  }
  known = std::move(service);
  if (known.entries == 0 && known.unseen.empty()) services_.erase(name);
}

void ConsulReader::Follow(const std::atomic<bool>& stop,
                          const std::function<void(absl::StatusOr<Listing>)>& report) {
  ConsulWatch watch(servers_, is_cairn_, stop);
  Rounds rounds;
  Names now, next, to_confirm;
  ReaderClock::time_point confirm_at;
  bool has_failed = false;
  while (!stop) {
    // At a rate limit, a round without a known change reads five services a second.
    const bool trickles = !rounds.hurries() && servers_.has_met_rate_limit();
    ConsulWatch::News news =
        watch.Take(/*waits=*/now.empty() && next.empty() && (rounds.left.empty() || trickles));
    now.merge(news.services);
    next.merge(news.registrations);
    if (!news.nodes.empty()) {
      listing_.ForEach([&](const Instance& instance) {
        if (news.nodes.contains(instance.node)) now.insert(absl::AsciiStrToLower(instance.service));
      });
    }
    if (ReaderClock::now() >= confirm_at) next.merge(std::exchange(to_confirm, {}));
    rounds.Note(news.may_be_incomplete, news.has_unknown_change || has_failed);
    absl::Status status = news.failure;
    if (status.ok() && (rounds.IsDue() || (has_failed && rounds.left.empty()))) {
      absl::StatusOr<Names> names = AllNames();
      status = names.status();
      if (names.ok()) rounds.Begin(*std::move(names));
    }
    if (status.ok()) {
      // Small parts let no change of health wait for all services.
      const bool is_in_round = !rounds.left.empty() && next.empty();
      MoveNames(is_in_round && trickles ? 1 : kServicesInOnePart, is_in_round ? rounds.left : next, &now);
      if (has_failed) now.insert(bridge_names::kService);
      status = ReadServices(&now);
      if (is_in_round) rounds.NoteRead();
    }
    const bool had_failed = std::exchange(has_failed, !status.ok());
    if (stop || (!has_failed && !had_failed && changed_.empty())) continue;
    report(has_failed ? absl::StatusOr<Listing>(status) : listing_);
    if (has_failed) Pause(absl::Seconds(1), stop);
    // A check that fails for a moment may be in this list, and in no answer of the watch.
    if (to_confirm.empty()) confirm_at = ReaderClock::now() + std::chrono::seconds(2);
    for (const auto& [name, instances] : PartOf(listing_, std::exchange(changed_, {})).services) {
      const auto is_unwell = [](const Instance& one) {
        return one.is_original() && one.health != Health::kPassing;
      };
      if (!is_cairn_ && std::ranges::any_of(*instances, is_unwell)) to_confirm.insert(name);
    }
  }
}

}  // namespace cairn::client::bridge
