// Runs password hashes on their own threads, and bounds the number that wait. Networks take turns, so a crowd
// in one network delays another network's login by one hash. While hashes queue, they run at low priority. A
// single login does not, because any busy program on the machine would delay it for seconds.
//
// Thread safety: the core loop's thread. Only Job::work runs on another thread.
// Lifetime:      the destructor waits for the running hashes, and calls no callback.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_HASH_QUEUE_H_
#define CAIRN_SERVER_SERVICES_ACCESS_HASH_QUEUE_H_

#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "common/lifetime.h"
#include "common/worker_pool.h"
#include "proto/errors.h"
#include "server/loop/ports.h"

namespace cairn::server {

class HashQueue {
 public:
  static constexpr size_t kMaxWaiting = 1024;
  static constexpr size_t kMaxOfNetwork = 256;

  struct Job {
    // Jobs that are not logins share the empty network.
    std::string network = {};
    // Asked just before the work starts. False skips the work, for example because the client has left.
    absl::AnyInvocable<bool()> is_needed;
    absl::AnyInvocable<void()> work;
    // Gets kOk, or kTooManyRequests at once.
    absl::AnyInvocable<void(ClientError)> done;
  };

  HashQueue(Loop& loop, size_t threads);

  void Add(Job job);
  size_t waiting() const { return waiting_; }

 private:
  void StartNext();
  Job TakeNext();

  Loop& loop_;
  const size_t threads_;
  std::map<std::string, std::deque<Job>> queues_;  // by network; none is empty
  std::deque<std::string> turns_;                  // the keys of queues_, with the next network first
  size_t waiting_ = 0;
  std::list<Job> running_;
  Lifetime lifetime_;
  // There are two pools, because a thread may not raise its priority again. Their work points into running_,
  // so they must end first.
  WorkerPool usual_pool_;
  WorkerPool crowd_pool_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_HASH_QUEUE_H_
