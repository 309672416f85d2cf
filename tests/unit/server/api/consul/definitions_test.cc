// The fields of service and check definitions: their spellings, their values, and the feature level.
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/names/names.h"
#include "gmock/gmock.h"
#include "server/api/consul/shared/known_fields.h"
#include "tests/unit/server/api/consul/consul_fixture.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kRegisterService[] = "/v1/agent/service/register";

class DefinitionsTest : public ConsulTest {
 protected:
  static std::string ServiceWithCheck(const std::string& fields) {
    return R"({"Name":"web","Check":{"Interval":"5s",)" + fields + "}}";
  }
  cairn::v1::Check Registered(const std::string& fields) {
    Put(kRegisterService, ServiceWithCheck(fields));
    const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/web");
    if (instance == nullptr) return {};
    EXPECT_EQ(CheckRegistration(*instance), absl::OkStatus());
    return instance->checks(0);
  }
};

TEST_F(DefinitionsTest, NamesMayHaveUnderscores) {
  Put(kRegisterService, R"({"name":"web","enable_tag_override":true})");
  Put("/v1/agent/check/register",
      R"({"name":"alive","ServiceID":"","service_id":"web","check_id":"c","http":"https://localhost/",
          "interval":"5s","tls_skip_verify":true,"deregister_critical_service_after":"2m",
          "failures_before_critical":2})");
  ASSERT_EQ(registry_.instances().size(), 1u) << "the check is not the node's";
  const cairn::v1::Check& check = registry_.Find("web", "10.1.1.1/web")->checks(0);
  EXPECT_EQ(check.id(), "c");
  EXPECT_TRUE(check.http().tls_skip_verify());
  EXPECT_EQ(check.remove_after_s(), 120u);
  EXPECT_EQ(check.failing_after(), 2u);
  EXPECT_EQ(Get("/v1/agent/services")["web"]["EnableTagOverride"], true);
}

TEST_F(DefinitionsTest, AMisspellingIsRefusedWithTheRightName) {
  for (const auto& [path, body, right] : std::vector<std::tuple<std::string, std::string, std::string>>{
           {kRegisterService, R"({"Name":"a","Prot":80})", R"("Prot": did you mean "Port"?)"},
           {kRegisterService, R"({"Name":"a","Chek":{"TTL":"5s"}})", R"("Check"?)"},
           {kRegisterService, R"({"Nmae":"a"})", R"("Name"?)"},
           {kRegisterService, R"({"Name":"a","tag":["x"]})", R"("Tags"?)"},
           {kRegisterService, R"({"Name":"a","Adres":"x"})", R"("Address"?)"},
           {kRegisterService, R"({"Name":"a","enable-tag-override":true})", R"("EnableTagOverride"?)"},
           {kRegisterService, R"({"Name":"a","Weights":{"Pasing":1}})", R"("Weights.Pasing")"},
           {kRegisterService, R"({"Name":"a","Checks":[{"TTL":"5s"},{"TLL":"5s"}]})", R"("Checks.1.TLL")"},
           {kRegisterService, R"({"Name":"a","TaggedAddresses":{"wan":{"Prt":1}}})", R"("Port"?)"},
           {kRegisterService, ServiceWithCheck(R"("TCP":":1","Headers":{})"), R"("Header"?)"},
           {kRegisterService, ServiceWithCheck(R"("TCP":":1","DeregisterCriticalServicesAftr":"1m")"),
            R"("DeregisterCriticalServiceAfter"?)"},
           {"/v1/agent/check/register", R"({"Name":"c","TTL":"5s","ServcieID":"a"})", R"("ServiceID"?)"},
           {"/v1/catalog/register", R"({"Node":"n","Address":"a","Service":{"Service":"s","Porr":1}})",
            R"("Port"?)"},
           {"/v1/catalog/deregister", R"({"Node":"n","SeviceID":"s"})", R"("ServiceID"?)"}}) {
    const HttpResponse refused = Call("PUT", path, body);
    EXPECT_EQ(refused.status, 400) << body;
    EXPECT_THAT(refused.body, HasSubstr(right));
  }
  EXPECT_TRUE(registry_.instances().empty());
}

TEST_F(DefinitionsTest, OtherUnknownFieldsAreAcceptedAndNamed) {
  const std::string body = R"({"Name":"web","Token":"t","IP":"x","Host":"x","Sort":1,"Contact":"ann",
      "AddressV6":"x","Meta":{"Prot":"x"},"Connect":{"SidecarService":{}},
      "Check":{"TTL":"5s","URL":"x","FailuresBeforeWarning":0}})";
  Put(kRegisterService, body);
  std::vector<std::string> ignored;
  EXPECT_EQ(CheckFieldNames(ConsulJson::parse(body), ConsulBody::kService, &ignored), absl::OkStatus());
  EXPECT_THAT(ignored, ElementsAre("IP", "Host", "Sort", "Contact", "AddressV6", "Connect.SidecarService",
                                   "Check.URL"));
}

TEST_F(DefinitionsTest, FieldsWithZeroValuesSayNothing) {
  EXPECT_TRUE(
      Registered(R"("TCP":":81","Args":[],"AliasService":"","UDP":"","TTL":"0s","Timeout":0,"Header":{})")
          .has_tcp());
  Put(kRegisterService, R"({"Name":"db","Kind":"","Proxy":{"Upstreams":[],"MeshGateway":{"Mode":""}},
                            "Check":{"Name":"","TTL":0,"TLSSkipVerify":false}})");
  EXPECT_EQ(registry_.Find("db", "10.1.1.1/db")->checks_size(), 0);
  EXPECT_EQ(registry_.Find("db", "10.1.1.1/db")->metadata_size(), 0);
}

TEST_F(DefinitionsTest, DurationsMayBeNanoseconds) {
  Put(kRegisterService, R"({"Name":"web","Checks":[{"TTL":30000000000},
      {"TCP":":81","Interval":5e9,"Timeout":1500000000,"DeregisterCriticalServiceAfter":90000000000}]})");
  const cairn::v1::Instance* instance = registry_.Find("web", "10.1.1.1/web");
  ASSERT_NE(instance, nullptr);
  EXPECT_EQ(instance->checks(0).ttl().ttl_s(), 30u);
  EXPECT_EQ(instance->checks(1).interval_ms(), 5'000u);
  EXPECT_EQ(instance->checks(1).timeout_ms(), 1'500u);
  EXPECT_EQ(instance->checks(1).remove_after_s(), 90u);
  for (const std::string ttl : {"-1", "1e300", "true"})
    EXPECT_EQ(Call("PUT", kRegisterService, R"({"Name":"a","Check":{"TTL":)" + ttl + "}}").status, 400)
        << ttl;
}

TEST_F(DefinitionsTest, AnHttpCheckTakesEveryPartOfARequest) {
  const cairn::v1::Check check = Registered(
      R"("HTTP":"HTTPS://ann:pw@proxy.test:8443?x","TCP":":1","Method":"POST","Body":"{}",
         "Header":{"A":["1","2"],"B":"3"},"TLSServerName":"shop.test","DisableRedirects":true)");
  EXPECT_EQ(check.address(), "proxy.test");
  EXPECT_EQ(check.port(), 8443u);
  EXPECT_EQ(check.tls_server_name(), "shop.test");
  EXPECT_EQ(check.http().path(), "/?x");
  EXPECT_EQ(check.http().method(), "POST");
  EXPECT_EQ(check.http().body(), "{}");
  EXPECT_TRUE(check.http().disable_redirects());
  std::vector<std::string> headers;
  for (const auto& header : check.http().headers()) headers.push_back(header.name() + ": " + header.value());
  EXPECT_THAT(headers, ElementsAre("A: 1", "A: 2", "B: 3", "Authorization: Basic YW5uOnB3"));
  EXPECT_TRUE(Registered(R"("TCP":"db.test:5432","TCPUseTLS":true)").tcp().tls());
}

TEST_F(DefinitionsTest, AProxysFieldsAreShownInConsulsSpelling) {
  Put(kRegisterService,
      R"({"name":"side","kind":"connect-proxy","socket_path":"/run/s","connect":{"native":true},
      "tagged_addresses":{"wan_ipv4":{"address":"198.51.100.1","port":80}},
      "proxy":{"destination_service_name":"web","config":{"any_key":[1]},
               "upstreams":[{"destination_name":"db","local_bind_port":5432}]}})");
  const Json expected =
      Json::parse(R"({"Kind":"connect-proxy","SocketPath":"/run/s","Connect":{"Native":true},
      "TaggedAddresses":{"wan_ipv4":{"Address":"198.51.100.1","Port":80}},
      "Proxy":{"DestinationServiceName":"web","Config":{"any_key":[1]},
               "Upstreams":[{"DestinationName":"db","LocalBindPort":5432}]}})");
  Json service = Get("/v1/health/service/side")[0]["Service"];
  Json entry = Get("/v1/catalog/service/side")[0];
  for (const auto& field : expected.items()) {
    EXPECT_EQ(service[field.key()], field.value());
    EXPECT_EQ(entry["Service" + field.key()], field.value());
  }
  EXPECT_EQ(service["Meta"], Json::object());
  const std::string deep = std::string(10'000, '[') + std::string(10'000, ']');
  for (const std::string& fields : std::vector<std::string>{R"("Kind":5)", R"("TaggedAddresses":{"wan":"x"})",
                                                            R"("Proxy":{"LocalServicePort":"80"})",
                                                            R"("Proxy":{"Config":{"a":)" + deep + "}}"}) {
    EXPECT_EQ(Call("PUT", kRegisterService, R"({"Name":"a",)" + fields + "}").status, 400)
        << fields.substr(0, 50);
  }
}

TEST_F(DefinitionsTest, AnUnspecifiedTargetIsTheServicesOwnAddress) {
  for (const char* fields :
       {R"("TCP":"0.0.0.0:81")", R"("HTTP":"http://[::]:81/")", R"("GRPC":"0.0.0.0:81")"})
    EXPECT_EQ(Registered(fields).address(), "") << fields;
  EXPECT_EQ(Registered(R"("TCP":"0.1.2.3:81")").address(), "0.1.2.3") << "the registry refuses it";
}

TEST_F(DefinitionsTest, ACheckKeepsALongIntervalAndATimeoutAboveItsInterval) {
  const auto registered = [this](const std::string& interval) {
    Put(kRegisterService, R"({"Name":"web","Check":{"TCP":":81","FailuresBeforeWarning":1,
        "FailuresBeforeCritical":3,"Interval":")" +
                              interval + R"("}})");
    const cairn::v1::Check& check = registry_.Find("web", "10.1.1.1/web")->checks(0);
    return std::vector<uint32_t>{check.interval_ms(), check.timeout_ms(), check.warning_after()};
  };
  EXPECT_THAT(registered("6h"), ElementsAre(21'600'000, 10'000, 1));
  EXPECT_THAT(registered("2s"), ElementsAre(2'000, 10'000, 1));
}

}  // namespace
}  // namespace cairn::server
