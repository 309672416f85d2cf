// The probes that connect to a port themselves: TCP and HTTP.
#include <map>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "client/agent/checks/probe.h"
#include "common/http/client_connection.h"
#include "common/http/client_tls.h"
#include "common/names/check_request.h"

namespace cairn::agent {
namespace {

using Outcome = CheckResult::Outcome;

// Only the agent's file can name authorities, so there are few contexts.
boost::asio::ssl::context& TlsOf(const CheckConfig& check) {
  thread_local std::map<std::pair<bool, std::string>, boost::asio::ssl::context> contexts;
  const std::pair key(!check.tls_skip_verify, check.ca_pem);
  if (!contexts.contains(key)) contexts.emplace(key, ClientTls(key.first, key.second));
  return contexts.at(key);
}

// The metadata services of clouds are link-local.
absl::Status CheckRedirectTarget(const ClientConnection::Endpoint& target) {
  namespace ip = boost::asio::ip;
  ip::address address = target.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
  const bool is_link_local =
      address.is_v6() ? address.to_v6().is_link_local() : (address.to_v4().to_uint() >> 16) == 0xa9fe;
  return is_link_local
             ? absl::FailedPreconditionError("the agent follows no redirect to a link-local address")
             : absl::OkStatus();
}

// Runs one TCP or HTTP check. It resolves the host on its own thread, so a slow lookup delays no other check.
struct Attempt {
  Attempt(boost::asio::io_context& io, CheckConfig config, Probe::Done tell,
          server::NameLookups::Resolve resolve)
      : check(std::move(config)),
        done(std::move(tell)),
        names(io, 1, std::move(resolve)),
        connection(io.get_executor(), names, check.timeout) {}

  boost::asio::awaitable<CheckResult> Run() {
    server::HttpCheckRequest request(check.host, check.port, HttpCheckOf(check), check.tls_server_name);
    while (true) {
      ClientConnection::Route route{request.url(), request.url().tls ? &TlsOf(check) : nullptr,
                                    request.tls_server_name()};
      if (!absl::EqualsIgnoreCase(route.url.host, check.host)) route.check_address = CheckRedirectTarget;
      const bool is_open = co_await connection.Open(route);
      if (!is_open) co_return Failed(route.url);
      if (check.kind == CheckConfig::Kind::kTcp)
        co_return CheckResult{Outcome::kPassing, route.url.HostPort() + " takes connections"};
      const HttpAnswer answer = co_await connection.Ask(request.Serialize("cairn agent"));
      if (answer.status == 0) co_return Failed(route.url);
      const std::string text = absl::StrCat(check.method.empty() ? "GET" : check.method, " ", check.path,
                                            " answered ", answer.status);
      if (!request.Follows(answer.status, answer.location))
        co_return CheckResult{
            answer.passes() ? Outcome::kPassing : (answer.warns() ? Outcome::kWarning : Outcome::kFailing),
            text};
      absl::Status followed = request.Follow(answer.status, answer.location);
      if (check.redirects != CheckConfig::Redirects::kToAnyHost &&
          !absl::EqualsIgnoreCase(request.url().host, check.host))
        followed = absl::FailedPreconditionError("the agent follows no redirect to another host");
      if (!followed.ok())
        co_return CheckResult{Outcome::kFailing, absl::StrCat(text, ": ", followed.message())};
    }
  }

  CheckResult Failed(const server::Url& url) const {
    using Step = ClientConnection::Step;
    if (connection.is_late())
      return {Outcome::kFailing, absl::StrCat("no answer from ", url.HostPort(), " within ",
                                              absl::FormatDuration(check.timeout))};
    const Step step = connection.failure().step;
    const char* what =
        step == Step::kResolve ? "no address" : (step <= Step::kTls ? "no connection" : "no answer");
    return {Outcome::kFailing, absl::StrCat(what, " (", url.HostPort(), "): ", connection.failure().cause,
                                            step == Step::kTls ? "; check ca-file and tls-server-name" : "")};
  }

  const CheckConfig check;
  Probe::Done done;
  server::NameLookups names;
  ClientConnection connection;
};

class ConnectProbe final : public Probe {
 public:
  ConnectProbe(boost::asio::io_context& io, std::shared_ptr<Attempt> attempt) : attempt_(std::move(attempt)) {
    boost::asio::co_spawn(io, attempt_->Run(),
                          [attempt = attempt_](const std::exception_ptr& thrown, CheckResult result) {
                            attempt->connection.Cancel();
                            attempt->names.Close();
                            if (thrown != nullptr)
                              result = {Outcome::kFailing, "the agent could not make the connection"};
                            if (Done done = std::exchange(attempt->done, nullptr)) done(std::move(result));
                          });
  }
  ~ConnectProbe() override {
    attempt_->done = nullptr;
    attempt_->connection.Cancel();
    attempt_->names.Close();
  }

  std::string hangs() const override {
    const server::NameLookups::Lookup* lookup = attempt_->connection.lookup();
    if (lookup == nullptr || !lookup->begun || lookup->ended) return "";
    return absl::StrCat("the name ", attempt_->check.host, " is still being looked up");
  }

 private:
  const std::shared_ptr<Attempt> attempt_;
};

}  // namespace

std::unique_ptr<Probe> StartConnectProbe(boost::asio::io_context& io, const CheckConfig& check,
                                         Probe::Done done, server::NameLookups::Resolve resolve) {
  return std::make_unique<ConnectProbe>(
      io, std::make_shared<Attempt>(io, check, std::move(done), std::move(resolve)));
}

}  // namespace cairn::agent
