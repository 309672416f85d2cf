// A whole protocol in one file: two settings, a TCP port, an HTTP route and a metric. It counts the instances
// of a service. protocols.def beside this file adds it to a member, and test_toy_protocol.py tests the
// result.
//
//   GET /toy/count/web    answers "count 2"
//   over TCP              the first line is a token or empty, and each further line names a service
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/read_until.hpp"
#include "boost/asio/write.hpp"
#include "server/api/shared/protocol.h"
#include "server/services/registry/registry.h"

namespace cairn::server {
namespace {

constexpr Setting kToyPort{
    .name = "listen-toy-urls",
    .group = "Toy",
    .placeholder = "URLS",
    .default_value = "",
    .description = "Addresses to serve the toy protocol on, as toy://HOST:PORT or toys://HOST:PORT",
    .scheme = "toy",
    .serves = "the toy's clients"};
constexpr Setting kToyLimit{.name = "toy-limit",
                            .group = "Toy",
                            .placeholder = "COUNT",
                            .default_value = "100",
                            .description = "Most instances that an answer counts",
                            .min = 1,
                            .max = 1000};
constexpr Setting kToySettings[] = {kToyPort, kToyLimit};

constexpr Dialect kToyDialect{.name = "toy", .token_parameter = "key"};

class ToyApi final : public Api {
 public:
  explicit ToyApi(const ApiContext& context)
      : registry_(context.registry),
        limit_(static_cast<uint32_t>(context.options.of_protocols.Integer(kToyLimit))) {}

  // The registry checks the caller's right on this very service.
  void Count(const Caller& caller, std::string service, absl::AnyInvocable<void(std::string)> answer) {
    ++questions_;
    v1::DiscoverRequest request;
    request.set_service(std::move(service));
    request.set_limit(limit_);
    registry_.Discover(caller, std::move(request),
                       [answer = std::move(answer)](absl::StatusOr<v1::DiscoverResponse> found) mutable {
                         answer(found.ok() ? absl::StrCat("count ", found->instances_size())
                                           : absl::StrCat("error ", found.status().message()));
                       });
  }

  void ServeCount(const HttpRequest& request, HttpReply reply) {
    const Caller caller = reply.caller();
    Count(caller, request.below, [reply = std::move(reply)](std::string text) mutable {
      reply(HttpResponse::Text(200, std::move(text)));
    });
  }

  void AddMetrics(MetricFamilies* out) const override {
    out->Counter("cairn_toy_questions_total", "Questions that the toy protocol was asked.", questions_);
  }

 private:
  Registry& registry_;
  const uint32_t limit_;
  uint64_t questions_ = 0;
};

// The pending operation owns the session. The connection therefore ends when a read or a write fails.
class ToySession : public std::enable_shared_from_this<ToySession> {
 public:
  ToySession(ToyApi& api, std::shared_ptr<wire::TcpClient> client) : api_(api), client_(std::move(client)) {}

  void ReadLine() {
    constexpr size_t kMaxLineBytes = 1024;
    boost::asio::async_read_until(
        client_->socket(), boost::asio::dynamic_buffer(input_, kMaxLineBytes), '\n',
        [self = shared_from_this()](const boost::system::error_code& error, size_t bytes) {
          if (!error) self->OnLine(bytes);
        });
  }

 private:
  void OnLine(size_t bytes) {
    std::string line = input_.substr(0, bytes - 1);
    input_.erase(0, bytes);
    const auto self = shared_from_this();
    if (caller_.has_value())
      return api_.Count(*caller_, std::move(line),
                        [self](std::string text) { self->WriteLine(std::move(text)); });
    client_->Admit(std::move(line), [self](const absl::StatusOr<Caller>& caller) {
      if (caller.ok()) self->caller_ = *caller;
      self->WriteLine(caller.ok() ? "welcome" : absl::StrCat("error ", caller.status().message()));
    });
  }

  void WriteLine(std::string text) {
    output_ = std::move(text) + "\n";
    boost::asio::async_write(
        client_->socket(), boost::asio::buffer(output_),
        [self = shared_from_this()](const boost::system::error_code& error, size_t /*bytes*/) {
          if (!error && self->caller_.has_value()) self->ReadLine();
        });
  }

  ToyApi& api_;
  const std::shared_ptr<wire::TcpClient> client_;
  std::optional<Caller> caller_;
  std::string input_;
  std::string output_;
};

std::unique_ptr<Api> StartToy(const ApiContext& context, Listeners& listeners) {
  auto api = std::make_unique<ToyApi>(context);
  listeners.client_http().Add("GET", "/toy/count/*", Rule::kServiceRead,
                              std::bind_front(&ToyApi::ServeCount, api.get()));
  listeners.AddTcpPort(kToyPort, Rule::kServiceRead, [&toy = *api](std::shared_ptr<wire::TcpClient> client) {
    std::make_shared<ToySession>(toy, std::move(client))->ReadLine();
  });
  return api;
}

}  // namespace

extern const Protocol kToyProtocol{.settings = kToySettings, .dialect = &kToyDialect, .start = StartToy};

}  // namespace cairn::server
