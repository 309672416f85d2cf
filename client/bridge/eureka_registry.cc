// A side that speaks Eureka's API.
#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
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
  using Registry::Registry;

  const char* protocol() const override { return "Eureka"; }
  bool has_cached_list() const override { return !is_cairn_; }

  absl::StatusOr<Listing> Read() override {
    const absl::StatusOr<Answer> answer = servers_->Ask({.path = "/apps", .time_limit = absl::Seconds(30)});
    if (!answer.ok()) return answer.status();
    std::vector<Instance> instances;
    // The depth of an instance varies, because old servers write a list of one without brackets.
    const Fields rest = ParseTaking(answer->body, [&](int /*depth*/, const Fields& object) {
      if (!FieldIn(object, "dataCenterInfo").is_object()) return false;
      instances.push_back(EurekaInstanceOf(object, is_cairn_));
      return true;
    });
    if (!FieldIn(rest, "applications").is_object())
      return absl::InvalidArgumentError(
          "the answer to GET /apps is not Eureka's list: most URLs end with /eureka");
    Listing listing = ListingOf(std::move(instances));
    listing.server = answer->server;
    return listing;
  }

  void Follow(const std::atomic<bool>& stop,
              const std::function<void(absl::StatusOr<Listing>)>& report) override {
    // A large list costs the server more, so it is read less often.
    for (absl::Duration took; Pause(std::clamp(20 * took, absl::Seconds(1), absl::Seconds(5)), stop);) {
      const absl::Time begin = absl::Now();
      absl::StatusOr<Listing> listing = Read();
      took = absl::Now() - begin;
      if (!stop) report(std::move(listing));
    }
  }

  absl::Status Register(const Instance& marked) override {
    return Post(marked, is_cairn_ ? kLeaseInCairn : kLeaseInEureka);
  }
  absl::Status Remove(const Instance& marked) override {
    return servers_->Ask({.method = "DELETE", .path = PathOf(marked), .accepts_not_found = true}).status();
  }
  // Without renewals, Eureka's server would turn on its self-preservation, and keep dead originals.
  void Renew(const Instance& marked) override { Beat(marked).IgnoreError(); }

  // An instance expires after two leases.
  absl::Status BeginPulse(const Instance& pulse, absl::Duration ttl) override { return Post(pulse, ttl / 2); }
  absl::Status Beat(const Instance& pulse) override {
    return servers_->Ask({.method = "PUT", .path = PathOf(pulse)}).status();
  }
  absl::Status EndPulse(const Instance& pulse) override { return Remove(pulse); }

 private:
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
    return servers_
        ->Ask({.method = "POST", .path = PathOfApplication(marked), .body = TextOf({{"instance", body}})})
        .status();
  }
};

}  // namespace

std::unique_ptr<Registry> EurekaRegistry(std::unique_ptr<Servers> servers, bool is_cairn) {
  return std::make_unique<Eureka>(std::move(servers), is_cairn);
}

}  // namespace cairn::client::bridge
