// Runs requests to other servers on a thread of its own, and words the failures of a member's requests.
//
// Thread safety: Run() from any one thread. The coroutines and their callbacks run on the own thread.
// Lifetime:      the destructor drops the requests under way. Declare it after all that they use.
#ifndef CAIRN_COMMON_HTTP_REQUEST_THREAD_H_
#define CAIRN_COMMON_HTTP_REQUEST_THREAD_H_

#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/executor_work_guard.hpp"
#include "common/http/client_connection.h"
#include "common/proxy_settings.h"

namespace cairn {

class RequestThread {
 public:
  RequestThread() : thread_([this] { io_.run(); }) {}
  ~RequestThread() {
    io_.stop();
    thread_.join();
  }

  boost::asio::io_context::executor_type executor() { return io_.get_executor(); }
  server::NameLookups& names() { return names_; }

  template <typename Result>
  void Run(boost::asio::awaitable<absl::StatusOr<Result>> request,
           absl::AnyInvocable<void(absl::StatusOr<Result>)> done) {
    boost::asio::co_spawn(
        io_, std::move(request),
        [done = std::move(done)](const std::exception_ptr& failed, absl::StatusOr<Result> result) mutable {
          if (failed != nullptr) result = absl::UnavailableError("the request could not be made");
          done(std::move(result));
        });
  }

 private:
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_ =
      boost::asio::make_work_guard(io_);
  server::NameLookups names_{io_, 8, server::NameLookups::AskEachServerBriefly};
  std::thread thread_;
};

// Returns the proxy for an https URL, if one applies. An error never quotes the proxy's URL, which may have a
// password.
absl::StatusOr<std::optional<server::CheckUrl>> ProxyOfMember(const ProxySettings& settings,
                                                              const server::Url& target);

// Says why the connection has failed. `ca_setting` is the option that names the trusted authorities.
std::string ProblemOfMember(const ClientConnection& connection, const ProxySettings& proxies,
                            const std::string& ca_setting);

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_REQUEST_THREAD_H_
