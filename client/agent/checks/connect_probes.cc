// The probes that connect to a port themselves: TCP and HTTP.
#include <atomic>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/connect.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/checks/probe.h"
#include "common/check.h"
#include "common/names/check_request.h"
#include "common/probe/http_probe.h"

namespace cairn::agent {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;
using Outcome = CheckResult::Outcome;

constexpr uint64_t kMaxAnnouncedBodyBytes = 8 << 20;

// One lookup of a name, on a thread of its own: the system's call for it can neither be called off nor be
// waited for on a loop, and a name whose servers say nothing holds it up for many seconds. (Asio's resolver
// has one thread for all names.)
struct Lookup {
  std::atomic<bool> ended = false;
  std::mutex mutex;
  boost::asio::io_context* io = nullptr;  // null: nobody waits for the answer any more
};

// A connection, and for HTTP a request on it.
class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(boost::asio::io_context& io, const CheckConfig& check, Probe::Done done, Resolve resolve)
      : io_(io),
        check_(check),
        resolve_(std::move(resolve)),
        socket_(io),
        timer_(io),
        done_(std::move(done)),
        request_(check.host, check.port, HttpCheckOf(check)) {}

  void Start() {
    timer_.expires_after(absl::ToChronoNanoseconds(check_.timeout));
    timer_.async_wait([self = shared_from_this()](const error_code& error) {
      if (!error) {
        self->Finish(Outcome::kFailing, absl::StrCat("no answer from ", self->request_.url().Authority(),
                                                     " within ", absl::FormatDuration(self->check_.timeout)));
      }
    });
    error_code is_name;
    const auto address = boost::asio::ip::make_address(check_.host, is_name);
    if (!is_name) return Connect({tcp::endpoint(address, check_.port)});
    lookup_ = std::make_shared<Lookup>();
    lookup_->io = &io_;
    try {
      std::thread([weak = weak_from_this(), lookup = lookup_, resolve = resolve_, host = check_.host,
                   port = check_.port] {
        error_code error;
        std::vector<tcp::endpoint> found = resolve(host, port, error);
        const std::lock_guard lock(lookup->mutex);
        lookup->ended = true;
        if (lookup->io == nullptr) return;
        boost::asio::post(*lookup->io, [weak, error, found = std::move(found)] {
          const std::shared_ptr<Attempt> self = weak.lock();
          if (self == nullptr) return;
          if (error) return self->Fail("no address", error);
          self->Connect(found);
        });
      }).detach();
    } catch (const std::system_error&) {  // too many threads: the timer says that there was no answer
      lookup_->ended = true;
    }
  }

  void GiveUp() {
    done_ = nullptr;
    Close();
  }

  std::string hangs() const {
    return lookup_ == nullptr || lookup_->ended
               ? ""
               : absl::StrCat("the name ", check_.host, " is still being looked up");
  }

 private:
  void Connect(const std::vector<tcp::endpoint>& found) {
    if (!done_) return;
    endpoints_ = found;
    boost::asio::async_connect(
        socket_, found, [self = shared_from_this()](const error_code& error, const auto&) {
          if (error) return self->Fail("no connection", error);
          if (self->check_.kind == CheckConfig::Kind::kHttp) return self->Ask();
          self->Finish(Outcome::kPassing,
                       absl::StrCat(self->request_.url().Authority(), " takes connections"));
        });
  }

  void Ask() {
    if (!done_) return;
    boost::asio::co_spawn(
        io_, ProbeHttp(socket_, request_.Serialize("cairn agent"), kMaxAnnouncedBodyBytes),
        [self = shared_from_this()](const std::exception_ptr& thrown, const HttpProbeAnswer& answer) {
          CAIRN_CHECK(thrown == nullptr) << "a check ended with an exception";
          self->Judge(answer);
        });
  }

  void Judge(const HttpProbeAnswer& answer) {
    if (answer.error) return Fail("no answer", answer.error);
    const std::string text = absl::StrCat(check_.method.empty() ? "GET" : check_.method, " ", check_.path,
                                          " answered ", answer.status);
    if (request_.Follows(answer.status, answer.location)) {
      const absl::Status followed = Follow(answer.status, answer.location);
      if (!followed.ok()) Finish(Outcome::kFailing, absl::StrCat(text, ": ", followed.message()));
      return;
    }
    Finish(answer.passes() ? Outcome::kPassing : (answer.warns() ? Outcome::kWarning : Outcome::kFailing),
           text);
  }

  // The agent has no rules for targets, so a service can redirect it only within the host that the file
  // names.
  absl::Status Follow(unsigned status, const std::string& location) {
    if (absl::Status followed = request_.Follow(status, location); !followed.ok()) return followed;
    if (request_.url().tls || !absl::EqualsIgnoreCase(request_.url().host, check_.host))
      return absl::FailedPreconditionError("the agent follows no redirect to another host or to https");
    std::vector<tcp::endpoint> next = endpoints_;
    for (tcp::endpoint& endpoint : next) endpoint.port(request_.url().port);
    Connect(next);
    return absl::OkStatus();
  }

  void Fail(const std::string& what, const error_code& error) {
    if (error == boost::asio::error::operation_aborted) return;
    Finish(Outcome::kFailing, absl::StrCat(what, " (", request_.url().Authority(), "): ", error.message()));
  }

  void Finish(Outcome outcome, std::string text) {
    Close();
    if (Probe::Done done = std::exchange(done_, nullptr)) done({outcome, std::move(text)});
  }

  void Close() {
    error_code ignored;
    timer_.cancel();
    socket_.close(ignored);
    if (lookup_ == nullptr) return;
    const std::lock_guard lock(lookup_->mutex);
    lookup_->io = nullptr;
  }

  boost::asio::io_context& io_;
  const CheckConfig check_;
  const Resolve resolve_;
  std::shared_ptr<Lookup> lookup_;  // null: the address stands there
  tcp::socket socket_;
  boost::asio::steady_timer timer_;
  Probe::Done done_;
  server::HttpCheckRequest request_;  // a TCP check uses only its host and port
  std::vector<tcp::endpoint> endpoints_;
};

class ConnectProbe final : public Probe {
 public:
  explicit ConnectProbe(std::shared_ptr<Attempt> attempt) : attempt_(std::move(attempt)) {
    attempt_->Start();
  }
  ~ConnectProbe() override { attempt_->GiveUp(); }

  std::string hangs() const override { return attempt_->hangs(); }

 private:
  const std::shared_ptr<Attempt> attempt_;
};

}  // namespace

std::vector<tcp::endpoint> AskTheSystem(const std::string& host, uint16_t port, error_code& failed) {
  boost::asio::io_context not_run;
  std::vector<tcp::endpoint> found;
  for (const auto& each : tcp::resolver(not_run).resolve(host, std::to_string(port), failed)) {
    found.push_back(each.endpoint());
  }
  return found;
}

std::unique_ptr<Probe> StartTcpProbe(boost::asio::io_context& io, const CheckConfig& check, Probe::Done done,
                                     Resolve resolve) {
  return std::make_unique<ConnectProbe>(
      std::make_shared<Attempt>(io, check, std::move(done), std::move(resolve)));
}

std::unique_ptr<Probe> StartHttpProbe(boost::asio::io_context& io, const CheckConfig& check,
                                      Probe::Done done) {
  return std::make_unique<ConnectProbe>(std::make_shared<Attempt>(io, check, std::move(done), AskTheSystem));
}

}  // namespace cairn::agent
