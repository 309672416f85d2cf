// Looks up names on threads of its own: the system's call for it can neither be waited for on a loop nor be
// called off, and a name whose servers say nothing holds it up for many seconds. (Asio's resolver has one
// thread for all names, and the end of the io_context waits for it.)
//
// Destroying it waits for none of them: each thread ends with what it is about, and nobody hears of that any
// more.
//
// Thread safety: safe. Answers come on the thread that runs `io`, which outlives it.
#ifndef CAIRN_COMMON_NAME_LOOKUPS_H_
#define CAIRN_COMMON_NAME_LOOKUPS_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"

namespace cairn::server {

class NameLookups {
 public:
  using Found = boost::asio::ip::tcp::resolver::results_type;
  // Blocks.
  using Resolve = std::function<Found(const std::string& host, const std::string& port,
                                      boost::system::error_code& failed)>;
  using Done = absl::AnyInvocable<void(boost::system::error_code failed, Found found)>;

  // One that was asked for.
  struct Lookup {
    const std::chrono::steady_clock::time_point asked_at = std::chrono::steady_clock::now();
    std::atomic<std::chrono::nanoseconds> waited{};  // for a thread; set before `begun`
    std::atomic<bool> begun = false;
    std::atomic<bool> ended = false;
    std::atomic<bool> given_up = false;  // by who asked: if it has not begun it never does
  };

  // The addresses of a name; each `round` begins with another of them. One that takes no packets uses up the
  // time there is for all.
  static std::vector<boost::asio::ip::tcp::endpoint> AddressesIn(const Found& found, size_t round);

  static Found AskTheSystem(const std::string& host, const std::string& port,
                            boost::system::error_code& failed);

  // First gives each name server one second instead of five, so that a silent one uses up nobody's time
  // limit. If all are slower than that, it asks again as usual.
  static Found AskEachServerBriefly(const std::string& host, const std::string& port,
                                    boost::system::error_code& failed);

  // Threads start when they are needed. `resolve` may run on after this has been destroyed.
  NameLookups(boost::asio::io_context& io, size_t threads, Resolve resolve = AskTheSystem);
  ~NameLookups() { Close(); }
  NameLookups(const NameLookups&) = delete;
  NameLookups& operator=(const NameLookups&) = delete;

  // `done` is dropped, on any thread, when nobody is to hear of it any more.
  std::shared_ptr<Lookup> Begin(std::string host, std::string port, Done done);
  // Ends the threads, and drops all answers.
  void Close();

 private:
  struct Shared;
  static void Work(Shared& shared);

  const std::shared_ptr<Shared> shared_;
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_NAME_LOOKUPS_H_
