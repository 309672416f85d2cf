#include "server/wire/http/http_router.h"

#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

HttpHandler Says(const std::string& text) {
  return [text](const HttpRequest&, HttpReply reply) { reply(HttpResponse::Text(200, text)); };
}

TEST(HttpRouterTest, TheMostExactPathServes) {
  HttpRouter router;
  router.Add("GET", "/a", Rule::kOpen, Says("a"));
  router.Add("GET", "/a/*", Rule::kOpen, Says("below a"));
  router.Add("GET", "/a/b/*", Rule::kOpen, Says("below b"));
  router.Add("GET", "/a/b/c", Rule::kOpen, Says("c"));
  EXPECT_EQ(Ask(router, "GET", "/a").body, "a");
  EXPECT_EQ(Ask(router, "GET", "/a/").body, "below a");
  EXPECT_EQ(Ask(router, "GET", "/a/x/y").body, "below a");
  EXPECT_EQ(Ask(router, "GET", "/a/b").body, "below a");
  EXPECT_EQ(Ask(router, "GET", "/a/b/x").body, "below b");
  EXPECT_EQ(Ask(router, "GET", "/a/b/c").body, "c");
}

TEST(HttpRouterTest, AnUnknownPathIsNotFound) {
  HttpRouter router;
  router.Add("GET", "/a/*", Rule::kOpen, Says("a"));
  EXPECT_EQ(Ask(router, "GET", "/").status, 404);
  EXPECT_EQ(Ask(router, "GET", "/ab").status, 404);
  EXPECT_EQ(Ask(router, "GET", "").status, 400);
}

TEST(HttpRouterTest, AnotherMethodIsToldWhichThereAre) {
  HttpRouter router;
  router.Add("GET", "/a", Rule::kOpen, Says("get"));
  router.Add("PUT", "/a", Rule::kOpen, Says("put"));
  EXPECT_EQ(Ask(router, "PUT", "/a").body, "put");
  EXPECT_EQ(Ask(router, "HEAD", "/a").body, "get");
  const HttpResponse refused = Ask(router, "DELETE", "/a");
  EXPECT_EQ(refused.status, 405);
  EXPECT_THAT(refused.headers, ElementsAre(Pair("allow", "GET, HEAD, PUT")));
}

TEST(HttpRouterTest, AHandlerSeesWhatIsBelowItsPath) {
  HttpRouter router;
  router.Add("GET", "/a/*", Rule::kOpen, [](const HttpRequest& request, HttpReply reply) {
    reply(HttpResponse::Text(200, request.below));
  });
  EXPECT_EQ(Ask(router, "GET", "/a/b/c%2Fd").body, "b/c/d");
  EXPECT_EQ(Ask(router, "GET", "/a/").body, "");
}

TEST(HttpRouterTest, ErrorsAreJsonWhereTheDoorSpeaksJson) {
  HttpRouter router(HttpRouter::Errors::kJson);
  router.Add("GET", "/a", Rule::kOpen, Says("a"));
  EXPECT_EQ(Ask(router, "GET", "/b").body,
            "{\"code\":\"NOT_FOUND\",\"message\":\"there is nothing at /b\",\"hint\":\"see "
            "docs/protocols/http.md for "
            "the paths that there are\"}\n");
  EXPECT_EQ(Ask(router, "PUT", "/a").status, 405);
  EXPECT_EQ(Ask(router, "PUT", "/a").content_type, "application/json");
}

TEST(HttpRouterTest, EachRouteHasItsOwnLimitOfABody) {
  HttpRouter router;
  router.Add("GET", "/a", Rule::kOpen, Says("a"));
  router.Add("PUT", "/a", Rule::kOpen, Says("a"), 1 << 20);
  EXPECT_EQ(router.MaxBodyBytes("GET", "/a"), HttpRouter::kDefaultMaxBodyBytes);
  EXPECT_EQ(router.MaxBodyBytes("PUT", "/a"), size_t{1} << 20);
  EXPECT_EQ(router.MaxBodyBytes("PUT", "/b"), HttpRouter::kDefaultMaxBodyBytes);
}

TEST(HttpRouterTest, AReplyThatIsDroppedIsAnInternalError) {
  HttpRouter router;
  router.Add("GET", "/a", Rule::kOpen, [](const HttpRequest&, HttpReply) {});
  EXPECT_EQ(Ask(router, "GET", "/a").status, 500);
}

}  // namespace
}  // namespace cairn::server
