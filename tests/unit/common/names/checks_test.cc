#include "common/names/checks.h"

#include <string>

#include "common/names/names.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using cairn::v1::Check;
using testing::HasSubstr;

cairn::v1::Instance WithCheck(const Check& check) {
  cairn::v1::Instance instance;
  instance.set_service("web");
  instance.set_id("1");
  instance.set_address("10.0.0.1");
  instance.add_ports()->set_number(8080);
  *instance.add_checks() = check;
  return instance;
}
Check Http(const std::string& path = "/health") {
  Check check;
  check.set_id("alive");
  check.mutable_http()->set_path(path);
  return check;
}
std::string WhyRefused(const Check& check) {
  const absl::Status status = CheckRegistration(WithCheck(check));
  EXPECT_TRUE(status.ok() || absl::IsInvalidArgument(status)) << status;
  return std::string(status.message());
}

TEST(ChecksTest, DefaultsAreFilledIn) {
  const Check check = Http();
  EXPECT_EQ(WhyRefused(check), "");
  EXPECT_EQ(IntervalOf(check), absl::Seconds(10));
  EXPECT_EQ(TimeoutOf(check), absl::Seconds(5));
  EXPECT_EQ(PassingAfter(check), 1u);
  EXPECT_EQ(FailingAfter(check), 3u);
  EXPECT_EQ(PortOf(check, WithCheck(check)), 8080u);
  Check fast = Http();
  fast.set_interval_ms(1'000);
  EXPECT_EQ(WhyRefused(fast), "");
  EXPECT_EQ(TimeoutOf(fast), absl::Seconds(1));
}

TEST(ChecksTest, WhatIsOutOfRangeIsRefusedWithTheRange) {
  Check check = Http();
  check.set_interval_ms(999);
  EXPECT_EQ(WhyRefused(check), "checks[0]: interval_ms 999 is out of range: use 1000 to 2592000000");
  check = Http();
  check.set_warning_after(101);
  EXPECT_THAT(WhyRefused(check), HasSubstr("warning_after 101"));
  check = Http();
  check.set_timeout_ms(99);
  EXPECT_THAT(WhyRefused(check), HasSubstr("use 100 to 60000"));
  check = Http();
  check.set_failing_after(101);
  EXPECT_THAT(WhyRefused(check), HasSubstr("failing_after 101"));
  check = Http();
  check.set_port(70'000);
  EXPECT_THAT(WhyRefused(check), HasSubstr("port 70000"));
}

TEST(ChecksTest, ACheckSaysOneThingToDo) {
  Check check;
  check.set_id("script");
  EXPECT_THAT(WhyRefused(check), HasSubstr("give one of http, tcp, grpc and ttl (members run no scripts"));
  check.set_id("");
  EXPECT_THAT(WhyRefused(check), HasSubstr("check id is empty"));
}

TEST(ChecksTest, APathCannotNameAnotherHostOrAddHeaders) {
  EXPECT_THAT(WhyRefused(Http("http://10.0.0.9/")), HasSubstr("does not begin with \"/\""));
  EXPECT_THAT(WhyRefused(Http("/a b")), HasSubstr("character at 2 that cannot stand there"));
  EXPECT_THAT(WhyRefused(Http("/a\r\nX: y")), HasSubstr("control character"));
  EXPECT_THAT(WhyRefused(Http("/" + std::string(1024, 'a'))), HasSubstr("at most 1024"));
  Check check = Http();
  check.mutable_http()->set_host("a\nb");
  EXPECT_THAT(WhyRefused(check), HasSubstr("http.host"));
}

TEST(ChecksTest, AnAddressIsAHostAlone) {
  Check check = Http();
  for (const char* address : {"web.test", "::1"}) {
    check.set_address(address);
    EXPECT_EQ(WhyRefused(check), "");
    EXPECT_EQ(AddressOf(check, WithCheck(check)), address);
  }
  for (const char* address : {"web.test:80", "http://web.test", "a\r\nb"}) {
    check.set_address(address);
    EXPECT_THAT(WhyRefused(check), HasSubstr("checks[0]: address"));
  }
}

TEST(ChecksTest, ACheckThatWasCopiedFromAResponseIsRefused) {
  Check check = Http();
  check.mutable_http()->set_body("secret");
  cairn::v1::Instance instance = WithCheck(check);
  ASSERT_TRUE(HasSecrets(instance));
  RedactSecrets(&instance);
  EXPECT_FALSE(HasSecrets(instance));
  EXPECT_THAT(WhyRefused(instance.checks(0)), HasSubstr("give its headers and body again"));
}

TEST(ChecksTest, IdsAreUniqueAndTheirNumberIsLimited) {
  cairn::v1::Instance instance = WithCheck(Http());
  *instance.add_checks() = Http("/other");
  EXPECT_THAT(std::string(CheckRegistration(instance).message()),
              HasSubstr("checks[1]: its id is that of checks[0]"));
  instance.clear_checks();
  for (int i = 0; i < 65; ++i) {
    *instance.add_checks() = Http();
    instance.mutable_checks(i)->set_id(std::to_string(i));
  }
  EXPECT_THAT(std::string(CheckRegistration(instance).message()), HasSubstr("at most 64 checks, not 65"));
}

TEST(ChecksTest, OneThatItsOwnerReportsNeedsNoPortAndStaysTheSameWhereverThatIs) {
  Check check;
  check.set_id("disk");
  check.mutable_ttl()->set_ttl_s(10);
  cairn::v1::Instance instance = WithCheck(check);
  instance.clear_ports();
  EXPECT_TRUE(CheckRegistration(instance).ok());
  const uint64_t before = FingerprintOf(check, instance);
  instance.set_address("10.0.0.2");
  check.mutable_ttl()->set_ttl_s(20);
  EXPECT_EQ(FingerprintOf(check, instance), before);
  for (const uint32_t ttl_s : {0u, 2'592'001u}) {
    check.mutable_ttl()->set_ttl_s(ttl_s);
    EXPECT_THAT(WhyRefused(check), HasSubstr("use 1 to 2592000"));
  }
}

TEST(ChecksTest, ACheckNeedsAPort) {
  cairn::v1::Instance instance = WithCheck(Http());
  instance.clear_ports();
  EXPECT_THAT(std::string(CheckRegistration(instance).message()),
              HasSubstr("it has no port, nor has the instance"));
  instance.mutable_checks(0)->set_port(80);
  EXPECT_TRUE(CheckRegistration(instance).ok());
}

TEST(ChecksTest, TheFingerprintIsOfWhatIsAskedAndWhere) {
  const Check check = Http();
  const cairn::v1::Instance instance = WithCheck(check);
  const uint64_t fingerprint = FingerprintOf(check, instance);
  Check slower = check;
  slower.set_interval_ms(20'000);
  slower.set_failing_after(5);
  EXPECT_EQ(FingerprintOf(slower, instance), fingerprint);
  EXPECT_NE(FingerprintOf(Http("/other"), instance), fingerprint);
  cairn::v1::Instance moved = instance;
  moved.set_address("10.0.0.2");
  EXPECT_NE(FingerprintOf(check, moved), fingerprint);
  moved = instance;
  moved.mutable_ports(0)->set_number(8081);
  EXPECT_NE(FingerprintOf(check, moved), fingerprint);
}

}  // namespace
}  // namespace cairn::server
