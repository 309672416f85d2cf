#include "client/bridge/consul_reader.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <iterator>
#include <mutex>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/bridge/json_fields.h"
#include "common/http/request_text.h"
#include "common/message_text.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {
namespace {

constexpr size_t kReadingThreads = 8, kServicesInOnePart = 32;
// A round reads all services.
constexpr std::chrono::seconds kRoundsApart(5), kRoundAtLatest(60);
// Consul allows 64 pairs, and a copy needs two of its own.
constexpr size_t kMostPairs = 62, kLongestKey = 128, kLongestValue = 512;

absl::Status NotConsul(const std::string& path) {
  return absl::InvalidArgumentError(absl::StrCat("the answer to GET ", path, " is not that of Consul's API"));
}

// False for names such as "a//b" and "..", which Consul takes but cannot look up.
bool CanBeLookedUp(const std::string& service) {
  const std::vector<std::string> parts = absl::StrSplit(service, '/');
  return std::ranges::none_of(
      parts, [](const std::string& part) { return part.empty() || part == "." || part == ".."; });
}

// Consul sends this header from version 1.11 on.
bool IsFilteredByRights(const Answer& answer) {
  const auto filtered = answer.headers.find("x-consul-results-filtered-by-acls");
  return filtered != answer.headers.end() && filtered->second == "true";
}

absl::Status HiddenNodes(const std::string& service) {
  return absl::PermissionDeniedError(
      absl::StrCat("the token may not read the nodes of the service ", QuotedInMessage(service)));
}

// Returns the pairs that Consul takes, and adds the other keys to `left_out`.
Metadata FitForConsul(Metadata pairs, bool is_from_cairn, std::string* left_out) {
  const auto may_be_in_key = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  size_t kept = 0;
  std::erase_if(pairs, [&](const auto& pair) {
    const auto& [key, value] = pair;
    if (key.starts_with("consul-")) return true;  // Only Consul itself may write these.
    if (key.starts_with(bridge_names::kMark)) return false;
    const bool is_valid = !key.empty() && key.size() <= kLongestKey && value.size() <= kLongestValue &&
                          std::ranges::all_of(key, may_be_in_key);
    if ((is_valid || !is_from_cairn) && ++kept <= kMostPairs) return false;
    absl::StrAppend(left_out, left_out->empty() ? "" : ", ", QuotedInMessage(key));
    return true;
  });
  return pairs;
}

Health HealthOfCheck(const Fields& check) {
  const std::string status = TextIn(check, "Status"), id = TextIn(check, "CheckID");
  if (status == "passing") return Health::kPassing;
  if (status == "warning") return Health::kWarning;
  return id == "_node_maintenance" || id.starts_with("_service_maintenance:") ? Health::kDrained
                                                                              : Health::kFailing;
}

// `entry` is from health/service.
Instance ConsulInstanceOf(const Fields& entry, bool is_from_cairn) {
  const Fields &node = FieldIn(entry, "Node"), &service = FieldIn(entry, "Service");
  Instance instance{.node = TextIn(node, "Node"),
                    .service = TextIn(service, "Service"),
                    .id = TextIn(service, "ID"),
                    .address = TextIn(service, "Address"),
                    .port = NumberIn(service, "Port")};
  if (instance.address.empty()) instance.address = TextIn(node, "Address");
  instance.metadata = FitForConsul(PairsIn(service, "Meta"), is_from_cairn, &instance.left_out);

  constexpr int64_t kHighestWeight = 65535;
  const Fields& weights = FieldIn(service, "Weights");
  Fields details = {{"Address", TextIn(node, "Address")},
                    {"NodeMeta", FitForConsul(PairsIn(node, "Meta"), is_from_cairn, &instance.left_out)}};
  details["Service"]["Weights"] = {
      {"Passing", std::clamp<int64_t>(NumberIn(weights, "Passing"), 1, kHighestWeight)},
      {"Warning", std::clamp<int64_t>(NumberIn(weights, "Warning"), 0, kHighestWeight)}};
  for (const Fields& tag : FieldIn(service, "Tags")) {
    // cairn refuses an empty tag.
    if (tag.is_string() && !tag.get_ref<const std::string&>().empty())
      details["Service"]["Tags"].push_back(tag);
  }
  if (const Fields& tagged = FieldIn(service, "TaggedAddresses"); !tagged.empty())
    details["Service"]["TaggedAddresses"] = tagged;
  instance.details = TextOf(details);
  instance = Completed(std::move(instance));

  // For what a bridge has registered, only its own check counts. Others come from a drain or a maintenance.
  for (const Fields& check : FieldIn(entry, "Checks")) {
    const std::string id = TextIn(check, "CheckID");
    if (instance.is_original() || id == kCopyCheck + instance.id || id == "service:" + instance.id)
      instance.health = std::max(instance.health, HealthOfCheck(check));
  }
  return instance;
}

// What the two blocking queries have found since the last read.
struct News {
  std::set<std::string> services = {}, nodes = {};
  bool catalog_has_changed = false;
  absl::Status failure = {};
};

// Runs the two queries on threads of their own.
class Watch {
 public:
  Watch(Servers& servers, const std::atomic<bool>& stop) : servers_(servers), stop_(stop) {}

  // It waits only briefly. The catalog's change stays behind unless the caller `takes_catalog`.
  News Take(bool waits, bool takes_catalog) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::milliseconds(waits ? 200 : 0),
                      [this] { return !news_.services.empty() || !news_.nodes.empty(); });
    News taken = std::exchange(news_, {});
    if (!takes_catalog) news_.catalog_has_changed = std::exchange(taken.catalog_has_changed, false);
    return taken;
  }

 private:
  // The service, node, id and version. A status alone could change and change back between two answers, while
  // a round reads the state in between.
  using Check = std::tuple<std::string, std::string, std::string, std::string>;

  void Repeat(const std::string& path, const std::function<void(const std::string& body)>& take) {
    std::string index = "0";
    size_t server = 0;
    do {
      const absl::StatusOr<Answer> answer = servers_.Ask(
          {.path = absl::StrCat(path, "?wait=15s&index=", index), .time_limit = absl::Seconds(25)});
      const bool has_index = answer.ok() && answer->headers.contains("x-consul-index");
      if (!has_index) {
        Tell([&](News& news) { news.failure = answer.ok() ? NotConsul(path) : answer.status(); });
        index = "0";
        Pause(absl::Seconds(1), stop_);
        continue;
      }
      const std::string next = FormEncoded(answer->headers.at("x-consul-index"));
      if (std::exchange(server, answer->server) != answer->server)
        Tell([](News& news) { news.catalog_has_changed = true; });
      if (std::exchange(index, next) != next) take(answer->body);
      // Each new output of a check ends the query too, and the answer has all checks.
    } while (Pause(absl::Milliseconds(200), stop_));
  }

  void CompareChecks(const std::string& body) {
    std::vector<Check> checks, differing;
    ParseTaking(body, [&checks](int depth, const Fields& check) {
      if (depth == 1)
        checks.emplace_back(absl::AsciiStrToLower(TextIn(check, "ServiceName")), TextIn(check, "Node"),
                            TextIn(check, "CheckID"), TextIn(check, "Status") + TextIn(check, "ModifyIndex"));
      return depth == 1;
    });
    std::ranges::sort(checks);
    std::ranges::set_symmetric_difference(checks, checks_, std::back_inserter(differing));
    checks_ = std::move(checks);
    Tell([&differing](News& news) {
      for (const auto& [service, node, id, version] : differing) {
        if (service.empty()) {
          news.nodes.insert(node);
        } else {
          news.services.insert(service);
        }
      }
    });
  }

  void Tell(absl::FunctionRef<void(News&)> change) {
    const std::scoped_lock lock(mutex_);
    change(news_);
    changed_.notify_one();
  }

  Servers& servers_;
  const std::atomic<bool>& stop_;
  std::vector<Check> checks_;  // sorted
  std::mutex mutex_;
  std::condition_variable changed_;
  News news_;
  std::jthread catalog_thread_{[this] {
    Repeat("/v1/catalog/services",
           [this](const std::string&) { Tell([](News& news) { news.catalog_has_changed = true; }); });
  }};
  std::jthread checks_thread_{
      [this] { Repeat("/v1/health/state/any", [this](const std::string& body) { CompareChecks(body); }); }};
};

}  // namespace

absl::StatusOr<std::set<std::string>> ConsulReader::ReadCatalog() {
  const std::string path = "/v1/catalog/services";
  const absl::StatusOr<Answer> answer = servers_.Ask({.path = path});
  if (!answer.ok()) return answer.status();
  const Fields catalog = ParseTaking(answer->body, [](int, const Fields&) { return false; });
  if (!catalog.is_object() || !answer->headers.contains("x-consul-index")) return NotConsul(path);
  if (selection_.has_all() && IsFilteredByRights(*answer))
    return absl::PermissionDeniedError(
        "the token may not read all services: grant that, or name the services with --only");
  std::set<std::string> names;
  for (const auto& entry : catalog.items()) names.insert(absl::AsciiStrToLower(entry.key()));
  return names;
}

absl::StatusOr<std::set<std::string>> ConsulReader::AllNames() {
  absl::StatusOr<std::set<std::string>> names = ReadCatalog();
  if (!names.ok()) return names;
  for (const auto& [name, instances] : listing_.services) names->insert(name);
  return names;
}

absl::StatusOr<Listing> ConsulReader::Read() {
  const absl::StatusOr<std::set<std::string>> names = AllNames();
  return names.ok() ? ReadServices(*names) : names.status();
}

// Consul hides the instances on nodes that a token may not read, but its catalog still names their service.
absl::StatusOr<Listing> ConsulReader::ReadServices(const std::set<std::string>& names) {
  absl::StatusOr<std::set<std::string>> empty = ReadEach(names);
  if (!empty.ok()) return empty.status();
  if (empty->empty() || is_cairn_) return listing_;
  const absl::StatusOr<std::set<std::string>> catalog = ReadCatalog();
  if (!catalog.ok()) return catalog.status();
  std::erase_if(*empty,
                [&](const std::string& name) { return !catalog->contains(name) || !selection_.has(name); });
  empty = ReadEach(*empty);  // It may have got its first instance meanwhile.
  if (!empty.ok()) return empty.status();
  if (!empty->empty()) return HiddenNodes(*empty->begin());
  return listing_;
}

absl::StatusOr<std::set<std::string>> ConsulReader::ReadEach(const std::set<std::string>& names) {
  const std::vector<std::string> ordered(names.begin(), names.end());
  std::mutex mutex;
  std::set<std::string> empty;
  absl::Status failure;
  std::atomic<bool> has_failed = false;
  InParallel(ordered.size(), kReadingThreads, [&](size_t i) {
    const std::string& name = ordered[i];
    if (has_failed || name == "consul" || !CanBeLookedUp(name)) return;
    const std::string path = "/v1/health/service/" + FormEncoded(name);
    const absl::StatusOr<Answer> answer = servers_.Ask({.path = path});
    // A name that a proxy refuses must not hold up the others.
    if (absl::IsInvalidArgument(answer.status())) return;
    std::vector<Instance> instances;
    size_t entries = 0;
    const auto take = [&](int depth, const Fields& entry) {
      if (depth != 1) return false;
      ++entries;
      // Proxies and gateways of a mesh have a kind.
      if (TextIn(FieldIn(entry, "Service"), "Kind").empty())
        instances.push_back(ConsulInstanceOf(entry, is_cairn_));
      return true;
    };
    absl::Status status = answer.status();
    if (status.ok() && !ParseTaking(answer->body, take).is_array()) status = NotConsul(path);
    if (status.ok() && selection_.has(name) && IsFilteredByRights(*answer)) status = HiddenNodes(name);
    const std::scoped_lock lock(mutex);
    if (entries == 0) empty.insert(name);
    if (!status.ok()) {
      has_failed = true;
      failure.Update(status);
    } else if (instances.empty()) {
      listing_.services.erase(name);
    } else if (auto& known = listing_.services[name]; known == nullptr || *known != instances) {
      known = std::make_shared<const std::vector<Instance>>(std::move(instances));
    }
  });
  if (!failure.ok()) return failure;
  return empty;
}

void ConsulReader::Follow(const std::atomic<bool>& stop,
                          const std::function<void(absl::StatusOr<Listing>)>& report) {
  Watch watch(servers_, stop);
  auto round_began = std::chrono::steady_clock::now();
  std::set<std::string> round;  // what this round has not read yet
  bool is_current = true;
  while (!stop) {
    const auto age = std::chrono::steady_clock::now() - round_began;
    News news = watch.Take(/*waits=*/round.empty(), /*takes_catalog=*/round.empty() && age >= kRoundsApart);
    // A changed right changes no index, so a round also begins from time to time.
    if (news.failure.ok() && (news.catalog_has_changed || (round.empty() && age >= kRoundAtLatest))) {
      round_began = std::chrono::steady_clock::now();
      const absl::StatusOr<std::set<std::string>> names = AllNames();
      news.failure = names.status();
      if (names.ok()) round = *names;
    }
    // A round goes on in small parts, so that no change of health waits for all services.
    for (size_t i = 0; i < kServicesInOnePart && !round.empty(); ++i)
      news.services.insert(round.extract(round.begin()));
    if (!news.nodes.empty()) {
      listing_.ForEach([&news](const Instance& instance) {
        if (news.nodes.contains(instance.node)) news.services.insert(absl::AsciiStrToLower(instance.service));
      });
    }
    if (is_current && news.failure.ok() && news.services.empty()) continue;
    const Listing before = listing_;
    absl::StatusOr<Listing> listing = !news.failure.ok() ? news.failure
                                      : is_current       ? ReadServices(news.services)
                                                         : Read();
    const bool is_news =
        !std::exchange(is_current, listing.ok()) || !listing.ok() || listing->services != before.services;
    if (is_news && !stop) report(std::move(listing));
    if (!is_current) Pause(absl::Seconds(1), stop);
  }
}

}  // namespace cairn::client::bridge
