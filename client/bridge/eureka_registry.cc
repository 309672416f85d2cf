// A side that speaks Eureka's API.
#include <algorithm>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/bridge/eureka_peers.h"
#include "client/bridge/json_fields.h"
#include "client/bridge/registry.h"
#include "common/http/request_text.h"
#include "common/message_text.h"

namespace cairn::client::bridge {
namespace {

// An override or a standby rule changes the status that a copy shows. This key has the one that was written.
constexpr char kWrittenStatusKey[] = "cairn-bridge-status";
// Eureka's server counts a lease's milliseconds in 32 bits. In cairn, a lease of over 30 days never ends.
constexpr absl::Duration kLeaseInEureka = absl::Hours(7 * 24), kLeaseInCairn = absl::Hours(31 * 24);
constexpr absl::Duration kPeersApart = absl::Seconds(5), kPeerTimeLimit = absl::Seconds(3);

// Eureka's server writes each key as an element's name, so one wrong key would break its whole list in XML.
bool IsElementName(const std::string& key) {
  const auto may_follow = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.';
  };
  return !key.empty() && (absl::ascii_isalpha(static_cast<unsigned char>(key[0])) || key[0] == '_') &&
         std::ranges::all_of(key, may_follow);
}

// XML has no form for most control characters, U+FFFE and U+FFFF.
bool FitsIntoXml(const Fields& field) {
  if (field.is_structured()) return std::all_of(field.begin(), field.end(), FitsIntoXml);
  const std::string text = field.is_string() ? field.get<std::string>() : "";
  return std::ranges::none_of(
             text, [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r'; }) &&
         !absl::StrContains(text, "\xef\xbf\xbe") && !absl::StrContains(text, "\xef\xbf\xbf");
}

Instance EurekaInstanceOf(const Fields& listed, bool is_from_cairn) {
  Instance instance{.service = absl::AsciiStrToUpper(TextIn(listed, "app")),
                    .id = TextIn(listed, "instanceId"),
                    .address = TextIn(listed, "ipAddr"),
                    .metadata = PairsIn(listed, "metadata")};
  if (instance.id.empty())
    instance.id = TextIn(FieldIn(FieldIn(listed, "dataCenterInfo"), "metadata"), "instance-id");
  if (instance.id.empty()) instance.id = TextIn(listed, "hostName");
  const Fields& plain_port = FieldIn(listed, "port");
  instance.port =
      NumberIn(TextIn(plain_port, "@enabled") == "false" ? FieldIn(listed, "securePort") : plain_port, "$");

  const auto written = instance.metadata.find(kWrittenStatusKey);
  const bool is_copy = written != instance.metadata.end() && instance.id.starts_with(kCopyPrefix);
  const std::string status = is_copy ? written->second : TextIn(listed, "status");
  instance.health = status == "UP"               ? Health::kPassing
                    : status == "OUT_OF_SERVICE" ? Health::kDrained
                                                 : Health::kFailing;

  std::erase_if(instance.metadata, [&](const auto& pair) {
    if (pair.first == "@class" || pair.first == "cairn-standby") return true;  // The servers add these.
    if (!is_from_cairn || (IsElementName(pair.first) && FitsIntoXml(pair.second))) return false;
    absl::StrAppend(&instance.left_out, instance.left_out.empty() ? "" : ", ", QuotedInMessage(pair.first));
    return true;
  });
  Fields details = Fields::object();
  for (const char* name :
       {"hostName", "port", "securePort", "countryId", "dataCenterInfo", "appGroupName", "homePageUrl",
        "statusPageUrl", "healthCheckUrl", "secureHealthCheckUrl", "vipAddress", "secureVipAddress"}) {
    if (const Fields& field = FieldIn(listed, name);
        !field.is_null() && (!is_from_cairn || FitsIntoXml(field)))
      details[name] = field;
  }
  instance.details = TextOf(details);
  // After the end of an override, Eureka's server shows UNKNOWN until the next registration.
  if (is_copy && TextIn(listed, "status") == "UNKNOWN") instance.metadata.erase(kDigestKey);
  return Completed(std::move(instance));
}

class Eureka final : public Registry {
 public:
  Eureka(std::unique_ptr<Servers> servers, bool is_cairn, Selection selection)
      : Registry(std::move(servers), is_cairn),
        selection_(std::move(selection)),
        lists_(addresses().size()) {}

  const char* protocol() const override { return "Eureka"; }
  bool has_cached_list() const override { return !is_cairn_; }

  absl::StatusOr<Listing> Read() override {
    const absl::StatusOr<size_t> server = ReadList(std::nullopt);
    if (!server.ok()) return server.status();
    if (absl::Status status = CheckRights(*server, /*asks_for_names=*/true); !status.ok()) return status;
    InParallel(peer_count(), peer_count(), [&](size_t peer) {
      if (peer != *server) ReadList(peer).IgnoreError();
    });
    return Joined(*server);
  }

  void Follow(const std::atomic<bool>& stop,
              const std::function<void(absl::StatusOr<Listing>)>& report) override {
    // A server that hangs must not hold up the list of another.
    std::vector<std::jthread> peers;
    peers.reserve(peer_count());
    for (size_t peer = 0; peer < peer_count(); ++peer) {
      peers.emplace_back([this, peer, &stop] {
        while (Pause(kPeersApart, stop)) {
          if (peer != in_use_) ReadList(peer).IgnoreError();
        }
      });
    }
    // A large list costs the server more, so it is read less often.
    for (absl::Duration took; Pause(std::clamp(20 * took, absl::Seconds(1), absl::Seconds(5)), stop);) {
      const absl::Time begin = absl::Now();
      const absl::StatusOr<size_t> server = ReadList(std::nullopt);
      took = absl::Now() - begin;
      const absl::Status status =
          server.ok() ? CheckRights(*server, /*asks_for_names=*/false) : server.status();
      if (!stop) report(status.ok() ? absl::StatusOr<Listing>(Joined(*server)) : status);
    }
  }

  absl::Status Register(const Instance& marked) override {
    return Post(marked, is_cairn_ ? kLeaseInCairn : kLeaseInEureka);
  }
  absl::Status Remove(const Instance& marked) override {
    return SendToAll({.method = "DELETE", .path = PathOf(marked), .accepts = {404}});
  }
  // Without renewals, Eureka's server would turn on its self-preservation, and keep dead originals.
  void Renew(const Instance& marked) override { Beat(marked).IgnoreError(); }
  absl::Duration renewal_period() const override {
    const std::lock_guard lock(mutex_);
    return renewal_period_;
  }

  // An instance expires after two leases.
  absl::Status BeginPulse(const Instance& pulse, absl::Duration ttl) override { return Post(pulse, ttl / 2); }
  absl::Status Beat(const Instance& pulse) override {
    return servers_->Ask({.method = "PUT", .path = PathOf(pulse)}).status();
  }
  absl::Status EndPulse(const Instance& pulse) override { return Remove(pulse); }

 private:
  struct ServerList {
    absl::Status status = absl::UnavailableError("it has not been read yet");
    size_t body_hash = 0;  // An equal answer is not parsed again.
    Listing listing = {};
  };

  // cairn's members agree, so only Eureka's own servers are compared.
  size_t peer_count() const { return is_cairn_ ? 0 : addresses().size(); }

  // Returns the server that has answered.
  absl::StatusOr<size_t> ReadList(std::optional<size_t> server) {
    const absl::StatusOr<Answer> answer =
        servers_->Ask({.path = "/apps", .time_limit = absl::Seconds(30), .server = server});
    absl::Status status = answer.ok() ? TakeList(*answer) : answer.status();
    if (answer.ok()) server = answer->server;
    if (!server.has_value()) return status;
    const std::lock_guard lock(mutex_);
    lists_[*server].status = status;
    return status.ok() ? absl::StatusOr<size_t>(*server) : status;
  }

  absl::Status TakeList(const Answer& answer) {
    const size_t hash = std::hash<std::string>()(answer.body);
    if (const std::lock_guard lock(mutex_); lists_[answer.server].body_hash == hash) return absl::OkStatus();
    std::vector<Instance> instances;
    double originals = 0, renewals_per_second = 0;
    // The depth of an instance varies, because old servers write a list of one without brackets.
    const Fields rest = ParseTaking(answer.body, [&](int /*depth*/, const Fields& object) {
      if (!FieldIn(object, "dataCenterInfo").is_object()) return false;
      const int64_t interval = NumberIn(FieldIn(object, "leaseInfo"), "renewalIntervalInSecs");
      if (instances.emplace_back(EurekaInstanceOf(object, is_cairn_)).is_original() && interval > 0) {
        ++originals;
        renewals_per_second += 1 / static_cast<double>(interval);
      }
      return true;
    });
    if (!FieldIn(rest, "applications").is_object())
      return WithCause(absl::InvalidArgumentError("the answer to GET /apps is not Eureka's list"),
                       Cause::kWrongAddress);
    std::ranges::sort(instances, {}, &Instance::id);
    Listing listing = ListingOf(std::move(instances));
    listing.server = answer.server;
    const std::lock_guard lock(mutex_);
    // Eureka does not tell the rate that it expects. Copies that renew as often as the originals do on
    // average never lower its share of renewals. The last originals may be slower ones, so the period stays.
    if (originals > 0)
      renewal_period_ = std::min(renewal_period_, absl::Seconds(originals / renewals_per_second));
    ServerList& known = lists_[answer.server];
    for (auto& [name, of_service] : listing.services) {
      const auto before = known.listing.services.find(name);
      if (before != known.listing.services.end() && *before->second == *of_service)
        of_service = before->second;
    }
    known.listing = std::move(listing);
    known.body_hash = hash;
    return absl::OkStatus();
  }

  Listing Joined(size_t server) {
    in_use_ = server;
    const std::lock_guard lock(mutex_);
    Listing listing = lists_[server].listing;
    for (size_t peer = 0; peer < peer_count(); ++peer) {
      const ServerList& other = lists_[peer];
      if (peer != server && other.status.ok()) AddPeer(other.listing, &listing);
      if (!other.status.ok())
        listing.unseen.try_emplace("", absl::StrCat("cannot compare the copies at one of Eureka's servers: ",
                                                    other.status.message()));
    }
    return listing;
  }

  // cairn's list leaves out what the login may not read, but it refuses the read of one such service.
  absl::Status CheckRights(size_t server, bool asks_for_names) {
    if (!is_cairn_ || (!selection_.only.empty() && !asks_for_names)) return absl::OkStatus();
    const Listing listing = Joined(server);
    for (const std::string& name :
         selection_.only.empty() ? std::set<std::string>{kProbeName} : selection_.only) {
      if (listing.services.contains(name) || !selection_.has(name)) continue;
      absl::Status status =
          servers_->Ask({.path = PathOfApplication({.service = name}), .accepts = {404}}).status();
      if (absl::IsPermissionDenied(status) && name == kProbeName)
        return WithCause(absl::PermissionDeniedError("the login may not read all services"), Cause::kRight);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // A replication can get lost, so each server that answers gets the write itself.
  absl::Status SendToAll(Request request) {
    const absl::StatusOr<Answer> first = servers_->Ask(request);
    if (!first.ok()) return first.status();
    absl::Status failure;
    request.time_limit = kPeerTimeLimit;
    for (size_t peer = 0; peer < peer_count(); ++peer) {
      if (const std::lock_guard lock(mutex_); peer == first->server || !lists_[peer].status.ok()) continue;
      request.server = peer;
      const absl::Status status = servers_->Ask(request).status();
      failure.Update(status);
      const std::lock_guard lock(mutex_);
      if (absl::IsUnavailable(status)) lists_[peer].status = status;
    }
    return failure;
  }

  static std::string PathOfApplication(const Instance& marked) {
    return "/apps/" + FormEncoded(absl::AsciiStrToUpper(marked.service));
  }
  static std::string PathOf(const Instance& marked) {
    return absl::StrCat(PathOfApplication(marked), "/", FormEncoded(marked.id));
  }

  absl::Status Post(const Instance& marked, absl::Duration lease) {
    Fields body = Fields::parse(marked.details.empty() ? "{}" : marked.details, nullptr, false);
    body.emplace("hostName", marked.address);
    body.emplace(
        "dataCenterInfo",
        Fields{{"@class", "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo"}, {"name", "MyOwn"}});
    // Eureka's server would keep a copy UP that registers again as OUT_OF_SERVICE.
    const char* status = marked.is_healthy() ? "UP" : "DOWN";
    body["instanceId"] = marked.id;
    body["app"] = absl::AsciiStrToUpper(marked.service);
    body["ipAddr"] = marked.address;
    body["status"] = status;
    body["metadata"] = marked.metadata;
    body["metadata"][kWrittenStatusKey] = status;
    body["leaseInfo"] = {{"renewalIntervalInSecs", 30},
                         {"durationInSecs", std::max<int64_t>(absl::ToInt64Seconds(lease), 1)}};
    // A server ignores a registration that is older than the one that it has.
    body["lastDirtyTimestamp"] = std::to_string(absl::ToUnixMillis(absl::Now()));
    return SendToAll(
        {.method = "POST", .path = PathOfApplication(marked), .body = TextOf({{"instance", body}})});
  }

  const Selection selection_;
  std::atomic<size_t> in_use_ = 0;
  mutable std::mutex mutex_;
  std::vector<ServerList> lists_ ABSL_GUARDED_BY(mutex_);  // by server
  absl::Duration renewal_period_ ABSL_GUARDED_BY(mutex_) = absl::Seconds(30);
};

}  // namespace

std::unique_ptr<Registry> EurekaRegistry(std::unique_ptr<Servers> servers, bool is_cairn,
                                         const Selection& selection) {
  return std::make_unique<Eureka>(std::move(servers), is_cairn, selection);
}

}  // namespace cairn::client::bridge
