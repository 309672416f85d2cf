#include "server/api/eureka/rendering.h"

#include <algorithm>
#include <limits>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/instance/ports.h"
#include "common/json_writer.h"
#include "common/names/check_url.h"
#include "common/names/checks.h"
#include "common/names/limits.h"

namespace cairn::server::eureka {
namespace {

// Leaves out the characters that XML cannot hold: most control characters, U+FFFE and U+FFFF.
void AppendXmlText(std::string_view text, std::string* out) {
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '<' || c == '>' || c == '&' || c == '\r') {
      out->append(c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '&' ? "&amp;" : "&#13;");
    } else if (c == '\xef' && (text.substr(i + 1, 2) == "\xbf\xbe" || text.substr(i + 1, 2) == "\xbf\xbf")) {
      i += 2;
    } else if (static_cast<unsigned char>(c) >= ' ' || c == '\t' || c == '\n') {
      out->push_back(c);
    }
  }
}

// Parsers disagree about other letters, and a colon would need a declared namespace.
bool IsXmlName(std::string_view name) {
  const auto may_begin = [](char c) {
    return absl::ascii_isalpha(static_cast<unsigned char>(c)) || c == '_';
  };
  const auto may_follow = [&](char c) {
    return may_begin(c) || (c >= '0' && c <= '9') || c == '-' || c == '.';
  };
  return !name.empty() && may_begin(name[0]) && std::ranges::all_of(name, may_follow);
}

// Spring Boot Admin cannot list an instance without this URL. Returns that of the first HTTP check, or else
// Spring's own path.
std::string HealthUrlOf(const v1::Instance& instance) {
  CheckUrl url{{instance.address(), 80}, "/actuator/health", /*credentials=*/""};
  const auto check = std::ranges::find_if(instance.checks(), &v1::Check::has_http);
  if (check != instance.checks().end()) {
    url.tls = check->http().tls();
    url.host = AddressOf(*check, instance);
    url.port = static_cast<uint16_t>(PortOf(*check, instance));
    url.path = check->http().path().empty() ? "/" : check->http().path();
  } else if (!instance.ports().empty()) {
    url.tls = meaning::MainPortHasTls(instance);
    url.port = static_cast<uint16_t>(meaning::MainPortOf(instance));
  }
  return absl::StrCat(url.tls ? "https://" : "http://", url.HostPort(), url.path);
}

struct ShownPort {
  int64_t number;
  bool is_enabled;
};

// Spring's callers take `securePort` if it is enabled, and other callers take `port`. So a second port of
// another API is enabled only if it is clearly the other scheme of the first. Any other could be for metrics.
ShownPort ShownPortOf(const v1::Instance& instance, const PortField& field) {
  uint32_t named = meaning::PortNamed(instance, field.registry_name);
  if (named == 0 && instance.ports_size() > 1 && instance.ports(0).name() == "https" &&
      instance.ports(1).protocol() == "http")
    named = instance.ports(1).number();
  const uint32_t main = meaning::MainPortOf(instance);
  if (!IsEurekaClient(instance) && main != 0) {
    if (meaning::MainPortHasTls(instance) == field.is_secure) return {main, true};
    // Prometheus reads the number of `port` even if it is disabled.
    if (!field.is_secure && (named == 0 || named == main)) return {main, false};
  }
  if (named != 0) return {named, true};
  return {StoredNumber(instance, field.disabled_key, field.default_number, registry_limits::kMaxPort), false};
}

// Writes the fields of one instance in either format.
class InstanceWriter {
 public:
  InstanceWriter(Format format, std::string* out) : is_json_(format == Format::kJson), out_(*out) {}

  void Write(const CatalogInstance& stored, Action action, bool is_standby) {
    const v1::Instance& instance = stored.whole();
    constexpr std::string_view kActions[] = {"ADDED", "MODIFIED", "DELETED"};
    constexpr int64_t kMaxInt = std::numeric_limits<int32_t>::max();
    out_ += is_json_ ? "{" : "<instance>";
    Text("instanceId", instance.id());
    Text("hostName", StoredText(instance, kHostKey, instance.address()));
    Text("app", absl::AsciiStrToUpper(instance.service()));
    Text("ipAddr", instance.address());
    Text("status", NameOf(is_standby ? kStandbyStatus : ShownStatus(stored.shown)));
    Text(is_json_ ? "overriddenStatus" : "overriddenstatus",
         NameOf(OverrideOf(stored.shown).value_or(InstanceStatus::kUnknown)));
    for (const PortField& port : kPortFields) WritePort(instance, port);
    Number("countryId", StoredNumber(instance, kCountryKey, kDefaultCountry, kMaxInt));
    WriteDataCenter(instance);
    Open("leaseInfo");
    Number("renewalIntervalInSecs", StoredNumber(instance, kRenewalKey, kDefaultRenewalS, kMaxInt));
    Number("durationInSecs",
           StoredNumber(instance, kDurationKey, instance.ttl_s() == 0 ? kDefaultDurationS : instance.ttl_s(),
                        kMaxInt));
    // The registry records no times.
    for (const char* name :
         {"registrationTimestamp", "lastRenewalTimestamp", "evictionTimestamp", "serviceUpTimestamp"})
      Number(name, 0);
    Close("leaseInfo");
    WriteMetadata(instance, is_standby);
    for (const PlainField& field : kPlainFields) {
      if (const std::string_view text = StoredText(instance, field.key); !text.empty())
        Text(field.name, text);
    }
    if (!IsEurekaClient(instance) && StoredText(instance, kHealthUrlKey).empty())
      Text("healthCheckUrl", HealthUrlOf(instance));
    Text("vipAddress", StoredText(instance, kVipKey, instance.service()));
    Text("secureVipAddress", StoredText(instance, kSecureVipKey, instance.service()));
    Text("isCoordinatingDiscoveryServer", "false");
    const std::string dirty = std::to_string(DirtyTimestamp(instance));
    Text("lastUpdatedTimestamp", dirty);
    Text("lastDirtyTimestamp", dirty);
    Text("actionType", kActions[static_cast<size_t>(action)]);
    Close("instance");
  }

 private:
  using Pairs = std::map<std::string_view, std::string_view>;

  void WritePort(const v1::Instance& instance, const PortField& field) {
    const auto [number, is_enabled] = ShownPortOf(instance, field);
    const char* enabled = is_enabled ? "true" : "false";
    if (!is_json_)
      return absl::StrAppend(&out_, "<", field.name, " enabled=\"", enabled, "\">", number, "</", field.name,
                             ">");
    Open(field.name);
    Number("$", number);
    Text("@enabled", enabled);
    Close(field.name);
  }

  // Java's clients cannot read a list that has another name or class than these.
  void WriteDataCenter(const v1::Instance& instance) {
    std::string_view name = StoredText(instance, kDataCenterKey);
    if (name != "Amazon" && name != "Netflix") name = "MyOwn";
    const char* type = name == "Amazon" ? "com.netflix.appinfo.AmazonInfo"
                                        : "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo";
    if (is_json_) {
      Open("dataCenterInfo");
      Text("@class", type);
    } else {
      absl::StrAppend(&out_, "<dataCenterInfo class=\"", type, "\">");
    }
    Text("name", name);
    if (name == "Amazon") {
      Pairs pairs;
      for (const auto& [key, value] : instance.metadata()) {
        if (key.starts_with(kDataCenterPrefix))
          pairs.emplace(std::string_view(key).substr(kDataCenterPrefix.size()), value);
      }
      WritePairs(pairs);
    }
    Close("dataCenterInfo");
  }

  void WriteMetadata(const v1::Instance& instance, bool is_standby) {
    const auto fields = meaning::FieldsAsMetadata(instance);
    Pairs pairs(fields.begin(), fields.end());
    // Eureka's own clients have Amazon's zone in dataCenterInfo.
    if (IsEurekaClient(instance) && instance.zone().empty()) pairs.erase("zone");
    if (is_standby) pairs.emplace(kStandbyKey, "true");
    for (const auto& [key, value] : instance.metadata()) pairs.emplace(key, value);
    WritePairs(pairs);
  }

  void WritePairs(const Pairs& pairs) {
    Open("metadata");
    for (const auto& [key, value] : pairs) {
      if (!IsHiddenKey(key) && (is_json_ || IsXmlName(key))) Text(key, value);
    }
    Close("metadata");
  }

  void Begin(std::string_view name) {
    if (is_json_) {
      if (out_.back() != '{') out_ += ',';
      AppendJsonString(name, &out_);
      out_ += ':';
    } else {
      absl::StrAppend(&out_, "<", ToAbsl(name), ">");
    }
  }
  void End(std::string_view name) {
    if (!is_json_) absl::StrAppend(&out_, "</", ToAbsl(name), ">");
  }
  void Open(std::string_view name) {
    Begin(name);
    if (is_json_) out_ += '{';
  }
  void Close(std::string_view name) {
    if (is_json_) out_ += '}';
    End(name);
  }
  void Text(std::string_view name, std::string_view value) {
    Begin(name);
    is_json_ ? AppendJsonString(value, &out_) : AppendXmlText(value, &out_);
    End(name);
  }
  void Number(std::string_view name, int64_t value) {
    Begin(name);
    absl::StrAppend(&out_, value);
    End(name);
  }

  const bool is_json_;
  std::string& out_;
};

}  // namespace

void StatusCounts::Add(const StatusCounts& other) {
  for (size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
}

std::string StatusCounts::HashCode() const {
  std::string code;
  for (size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] != 0) absl::StrAppend(&code, ToAbsl(kStatusNames[i]), "_", counts[i], "_");
  }
  return code;
}

Frame ListFrame(Format format, int64_t version, const StatusCounts& counts) {
  if (format == Format::kJson) {
    return {absl::StrCat(R"({"applications":{"versions__delta":")", version, R"(","apps__hashcode":")",
                         counts.HashCode(), R"(","application":[)"),
            "]}}"};
  }
  return {absl::StrCat("<applications><versions__delta>", version, "</versions__delta><apps__hashcode>",
                       counts.HashCode(), "</apps__hashcode>"),
          "</applications>"};
}

Frame ApplicationFrame(Format format, std::string_view name) {
  if (format == Format::kJson) {
    Frame frame{R"({"name":)", "]}"};
    AppendJsonString(name, &frame.begin);
    frame.begin += R"(,"instance":[)";
    return frame;
  }
  Frame frame{"<application><name>", "</application>"};
  AppendXmlText(name, &frame.begin);
  frame.begin += "</name>";
  return frame;
}

Frame RootFrame(Format format, std::string_view name) {
  if (format == Format::kXml) return {};
  return {absl::StrCat("{\"", ToAbsl(name), "\":"), "}"};
}

void AppendInstance(Format format, const CatalogInstance& instance, Action action, bool is_standby,
                    std::string* out) {
  if (!out->empty()) *out += SeparatorOf(format);
  InstanceWriter(format, out).Write(instance, action, is_standby);
}

}  // namespace cairn::server::eureka
