#include "client/agent/api/local_http.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/agent/http/http_server.h"

namespace cairn::agent {
namespace {

constexpr size_t kMostConnections = 64;
constexpr uint32_t kMostRequestHeaderBytes = 8 << 10;
constexpr uint64_t kMostRequestBodyBytes = 32 << 10;
constexpr std::chrono::seconds kPatience{30};

HttpAnswer AsHttpAnswer(LocalAnswer local) {
  HttpAnswer answer{.status = local.status,
                    .reason = "",
                    .location = "",
                    .body = std::move(local.json) + "\n",
                    .headers = {{"Content-Type", local.type}}};
  if (!local.source.empty()) answer.headers["X-Cairn-Source"] = local.source;
  return answer;
}

HttpAnswer RefuseMethod() {
  return AsHttpAnswer({405, R"({"code":"UNIMPLEMENTED","message":"this endpoint answers GET only",)"
                            R"("hint":"register with a member, or in the agent's file"})"});
}

Async<HttpAnswer> AnswerProgram(const LocalHttp::Handler& handler, bool only_gets, ProgramRequest request) {
  const bool changes = request.method() != boost::beast::http::verb::get;
  if (only_gets && changes) co_return RefuseMethod();
  const BrowserHeaders headers = BrowserHeadersOf(request);
  if (headers.IsFromBrowser() && (!headers.HasLoopbackHost() || (changes && headers.IsCrossSite()))) {
    co_return AsHttpAnswer(
        {403,
         R"({"code":"PERMISSION_DENIED","message":"a page of another site may not use this endpoint"})"});
  }
  co_return AsHttpAnswer(
      handler({std::string(request.method_string()), std::string(request.target()), request.body()}));
}

}  // namespace

absl::StatusOr<std::unique_ptr<LocalHttp>> LocalHttp::Listen(boost::asio::io_context& io,
                                                             const std::string& host, uint16_t port,
                                                             Methods methods, Handler handler) {
  const bool only_gets = methods == Methods::kOnlyGet;
  const auto refuse = [only_gets](HttpServer::Fault fault, const std::string&) -> std::optional<HttpAnswer> {
    if (fault != HttpServer::Fault::kLargePost) return std::nullopt;
    if (only_gets) return RefuseMethod();
    return AsHttpAnswer({413, R"({"code":"RESOURCE_EXHAUSTED","message":"the body is larger than 32 KiB"})"});
  };
  auto server = std::make_unique<HttpServer>(
      io.get_executor(), HttpServer::Options{.most_connections = kMostConnections,
                                             .most_head_bytes = kMostRequestHeaderBytes,
                                             .most_body_bytes = only_gets ? 0 : kMostRequestBodyBytes,
                                             .time_for_request = kPatience,
                                             .refuse = refuse,
                                             .answer = [handler = std::move(handler), only_gets](
                                                           ProgramRequest request, Program&) {
                                               return AnswerProgram(handler, only_gets, std::move(request));
                                             }});
  if (const absl::Status status = server->Listen(host, port); !status.ok()) {
    return absl::UnavailableError(absl::StrCat("cannot listen on ", host, ":", port, ": ", status.message(),
                                               "; give it another address by listen: …"));
  }
  return std::unique_ptr<LocalHttp>(new LocalHttp(std::move(server)));
}

LocalHttp::LocalHttp(std::unique_ptr<HttpServer> server) : server_(std::move(server)) {}
LocalHttp::~LocalHttp() = default;

uint16_t LocalHttp::port() const { return server_->port(); }

}  // namespace cairn::agent
