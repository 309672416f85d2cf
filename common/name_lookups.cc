#include "common/name_lookups.h"

#include <resolv.h>

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "boost/asio/post.hpp"

namespace cairn::server {

namespace asio = boost::asio;

struct NameLookups::Shared {
  struct Waiting {
    std::shared_ptr<Lookup> lookup;
    std::string host;
    std::string port;
    Done done;
  };

  Shared(asio::io_context& io, Resolve resolve) : io(io), resolve(std::move(resolve)) {}

  asio::io_context& io;  // until it is closed
  const Resolve resolve;
  std::mutex mutex;
  std::condition_variable changed;
  bool closed ABSL_GUARDED_BY(mutex) = false;
  size_t unstarted_threads ABSL_GUARDED_BY(mutex) = 0;
  size_t idle_threads ABSL_GUARDED_BY(mutex) = 0;
  std::deque<Waiting> waiting ABSL_GUARDED_BY(mutex);
};

std::vector<asio::ip::tcp::endpoint> NameLookups::AddressesIn(const Found& found, size_t round) {
  std::vector<asio::ip::tcp::endpoint> addresses;
  for (const auto& one : found) addresses.push_back(one.endpoint());
  if (addresses.empty()) return addresses;
  const auto first = addresses.begin() + static_cast<ptrdiff_t>(round % addresses.size());
  std::rotate(addresses.begin(), first, addresses.end());
  return addresses;
}

NameLookups::Found NameLookups::AskTheSystem(const std::string& host, const std::string& port,
                                             boost::system::error_code& failed) {
  asio::io_context not_run;
  return asio::ip::tcp::resolver(not_run).resolve(host, port, failed);
}

// Each thread has its own `_res`. After a change of it, only res_init() reads resolv.conf again.
NameLookups::Found NameLookups::AskEachServerBriefly(const std::string& host, const std::string& port,
                                                     boost::system::error_code& failed) {
  if (res_init() != 0 || _res.nscount < 2) return AskTheSystem(host, port, failed);
  const int seconds = std::exchange(_res.retrans, 1), attempts = std::exchange(_res.retry, 1);
  Found found = AskTheSystem(host, port, failed);
  _res.retrans = seconds;
  _res.retry = attempts;
  return failed == asio::error::host_not_found_try_again ? AskTheSystem(host, port, failed) : found;
}

NameLookups::NameLookups(asio::io_context& io, size_t threads, Resolve resolve)
    : shared_(std::make_shared<Shared>(io, std::move(resolve))) {
  const std::lock_guard lock(shared_->mutex);
  shared_->unstarted_threads = threads;
}

void NameLookups::Close() {
  const std::lock_guard lock(shared_->mutex);
  shared_->closed = true;
  shared_->waiting.clear();
  shared_->changed.notify_all();
}

std::shared_ptr<NameLookups::Lookup> NameLookups::Begin(std::string host, std::string port, Done done) {
  auto lookup = std::make_shared<Lookup>();
  const std::lock_guard lock(shared_->mutex);
  shared_->waiting.push_back({lookup, std::move(host), std::move(port), std::move(done)});
  shared_->changed.notify_one();
  if (shared_->waiting.size() <= shared_->idle_threads || shared_->unstarted_threads == 0) return lookup;
  try {
    std::thread([shared = shared_] { Work(*shared); }).detach();
  } catch (const std::system_error&) {
    return lookup;  // It waits for another thread, or its caller's time runs out.
  }
  --shared_->unstarted_threads;
  return lookup;
}

void NameLookups::Work(Shared& shared) {
  std::unique_lock lock(shared.mutex);
  while (true) {
    ++shared.idle_threads;
    while (!shared.closed && shared.waiting.empty()) shared.changed.wait(lock);
    --shared.idle_threads;
    if (shared.closed) return;
    Shared::Waiting next = std::move(shared.waiting.front());
    shared.waiting.pop_front();
    if (next.lookup->given_up) continue;
    next.lookup->waited = std::chrono::steady_clock::now() - next.lookup->asked_at;
    next.lookup->begun = true;
    lock.unlock();
    boost::system::error_code failed;
    Found found = shared.resolve(next.host, next.port, failed);
    next.lookup->ended = true;
    lock.lock();
    // Under the lock: afterwards `io` may be gone.
    if (shared.closed) return;
    asio::post(shared.io, [done = std::move(next.done), failed, found = std::move(found)]() mutable {
      done(failed, std::move(found));
    });
  }
}

}  // namespace cairn::server
