// What an HTTP check sends, and where redirects take it. No test here opens a connection.
#include "common/names/check_request.h"

#include <string>
#include <tuple>
#include <utility>

#include "common/names/check_url.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

cairn::v1::HttpCheck PostWith(const std::string& name, const std::string& value) {
  cairn::v1::HttpCheck http;
  http.set_path("/app/health?deep=1");
  http.set_method("POST");
  http.set_body("secret body");
  cairn::v1::HttpHeader* header = http.add_headers();
  header->set_name(name);
  header->set_value(value);
  return http;
}

HttpCheckRequest Redirected(const cairn::v1::HttpCheck& http, unsigned status, const std::string& location) {
  HttpCheckRequest request("web.test", 8080, http);
  EXPECT_TRUE(request.Follows(status, location));
  EXPECT_EQ(request.Follow(status, location), absl::OkStatus()) << location;
  return request;
}

TEST(CheckUrlTest, EverySpellingOfAUrlIsRead) {
  for (const auto& [text, authority, path, credentials] :
       {std::tuple("HTTP://web.test", "web.test:80", "", ""),
        std::tuple("https://web.test?x=a@b#top", "web.test:443", "/?x=a@b", ""),
        std::tuple("http://[::1]:81/größe 1%21", "[::1]:81", "/gr%C3%B6%C3%9Fe%201%21", ""),
        std::tuple("http://ann:p%40ss@web.test:81/", "web.test:81", "/", "ann:p@ss")}) {
    const absl::StatusOr<CheckUrl> url = ParseCheckUrl(text);
    ASSERT_TRUE(url.ok()) << url.status();
    EXPECT_EQ(url->HostPort(), authority);
    EXPECT_EQ(url->path, path);
    EXPECT_EQ(url->credentials, credentials);
  }
  for (const char* text : {"", "web.test/", "ftp://web.test/", "http://web.test:x/", "http://web.test:65536/",
                           "http://a b/", "http://[::1/", "http://web.test/\r\nX: y"}) {
    EXPECT_FALSE(ParseCheckUrl(text).ok()) << text;
  }
}

TEST(CheckUrlTest, ReferencesAreResolvedAgainstTheRequest) {
  const CheckUrl base = *ParseCheckUrl("http://web.test:81/app/health?deep=/1");
  for (const auto& [reference, resolved] :
       {std::pair("/health/", "web.test:81/health/"), std::pair("health/", "web.test:81/app/health/"),
        std::pair("../../up/./x/..?a=../b", "web.test:81/up/?a=../b"),
        std::pair("?to=http://x", "web.test:81/app/health?to=http://x"),
        std::pair("#top", "web.test:81/app/health?deep=/1"), std::pair("//other.test", "other.test:80"),
        std::pair("https://other.test/a//b", "other.test:443/a//b")}) {
    const absl::StatusOr<CheckUrl> url = ResolveCheckUrl(base, reference);
    ASSERT_TRUE(url.ok()) << url.status();
    EXPECT_EQ(url->HostPort() + url->path, resolved);
  }
}

TEST(CheckRequestTest, ItSendsWhatItWasGivenAndKeepsTheFraming) {
  EXPECT_EQ(
      HttpCheckRequest("::1", 81, {}).Serialize("cairn"),
      "GET / HTTP/1.1\r\nHost: [::1]:81\r\nUser-Agent: cairn\r\nAccept: */*\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(HttpCheckRequest("web.test", 81, PostWith("accept", "a/b")).Serialize("cairn"),
            "POST /app/health?deep=1 HTTP/1.1\r\nHost: web.test:81\r\nUser-Agent: cairn\r\naccept: a/b\r\n"
            "Content-Length: 11\r\nConnection: close\r\n\r\nsecret body");
  for (const char* name : {"content-length", "Transfer-Encoding"}) {
    EXPECT_THAT(HttpCheckRequest("web.test", 81, PostWith(name, "77")).Serialize("cairn"),
                Not(HasSubstr("77")));
  }
}

TEST(CheckRequestTest, NoPartCanAddALine) {
  EXPECT_EQ(CheckRequestParts(PostWith("X-Size", "groß\tklein")), absl::OkStatus());
  for (const auto& [name, value] :
       {std::pair("A", "secret\r\nB: c"), std::pair("A", "secret\nB"), std::pair("A: b\r\nC", "secret"),
        std::pair("A B", "c"), std::pair("", "a")}) {
    const absl::Status status = CheckRequestParts(PostWith(name, value));
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << name;
    EXPECT_THAT(std::string(status.message()), Not(HasSubstr("secret")));
  }
  cairn::v1::HttpCheck http;
  http.set_method("GET / HTTP/1.1\r\n");
  EXPECT_FALSE(CheckRequestParts(http).ok());
  EXPECT_THAT(std::string(CheckRequestParts(PostWith("A", std::string(16'384, 'a'))).message()),
              HasSubstr("at most 16384 bytes of headers"));
}

TEST(CheckRequestTest, HeadersAndBodyStayWithTheirServer) {
  const cairn::v1::HttpCheck http = PostWith("Authorization", "secret login");
  for (const char* location : {"/next", "http://WEB.test:8080/next", "https://web.test:8443/next"}) {
    const std::string sent = Redirected(http, 307, location).Serialize("cairn");
    EXPECT_THAT(sent, StartsWith("POST /next "));
    EXPECT_THAT(sent, HasSubstr("secret login"));
    EXPECT_THAT(sent, EndsWith("secret body"));
  }
  for (const char* location :
       {"http://other.test:8080/", "http://web.test:81/", "//web.test:8080@other.test/"}) {
    EXPECT_THAT(Redirected(http, 307, location).Serialize("cairn"), Not(HasSubstr("secret"))) << location;
  }
  cairn::v1::HttpCheck tls = http;
  tls.set_tls(true);
  EXPECT_THAT(Redirected(tls, 307, "http://web.test:8080/").Serialize("cairn"), Not(HasSubstr("secret")));
  EXPECT_EQ(Redirected(tls, 307, "https://other.test/").tls_server_name(), "other.test");
}

TEST(CheckRequestTest, OlderRedirectsTurnAPostIntoAGet) {
  for (const unsigned status : {301U, 302U, 303U}) {
    const std::string sent = Redirected(PostWith("A", "b"), status, "/next").Serialize("cairn");
    EXPECT_THAT(sent, StartsWith("GET /next "));
    EXPECT_THAT(sent, EndsWith("A: b\r\nConnection: close\r\n\r\n"));
  }
}

TEST(CheckRequestTest, ARedirectToTheVirtualHostStaysAtTheInstance) {
  const HttpCheckRequest request = Redirected(PostWith("Host", "shop.test"), 301, "http://shop.test/health/");
  EXPECT_EQ(request.url().HostPort(), "web.test:8080");
  EXPECT_THAT(request.Serialize("cairn"),
              StartsWith("GET /health/ HTTP/1.1\r\nHost: shop.test\r\nUser-Agent"));
}

TEST(CheckRequestTest, OnlyRedirectsToHttpAreFollowed) {
  HttpCheckRequest request("web.test", 80, {});
  EXPECT_FALSE(request.Follows(304, "/next"));
  EXPECT_FALSE(request.Follows(302, ""));
  for (const char* location : {"file:///etc/hosts", "http:///next", "mailto:ann"})
    EXPECT_TRUE(absl::IsFailedPrecondition(request.Follow(302, location))) << location;
}

TEST(CheckRequestTest, TheNameInTheUrlStaysInTheHostHeaderUntilARedirectLeavesIt) {
  HttpCheckRequest request("10.0.0.2", 8080, cairn::v1::HttpCheck());
  request.StandInFor("localhost");
  EXPECT_THAT(request.Serialize("cairn"), testing::HasSubstr("\r\nHost: localhost:8080\r\n"));
  ASSERT_TRUE(request.Follow(302, "https://localhost:8443/").ok());
  EXPECT_EQ(request.url().HostPort(), "10.0.0.2:8443");
  EXPECT_THAT(request.Serialize("cairn"), testing::HasSubstr("\r\nHost: localhost:8443\r\n"));
  ASSERT_TRUE(request.Follow(302, "https://other.test/").ok());
  EXPECT_THAT(request.Serialize("cairn"), testing::HasSubstr("\r\nHost: other.test\r\n"));
}

}  // namespace
}  // namespace cairn::server
