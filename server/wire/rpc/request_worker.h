// One thread that parses the requests that would hold the loop for too long. It takes them in order.
//
// Thread safety: the loop's thread. Only `read` runs on the worker.
// Lifetime:      the io_context outlives the worker.
#ifndef CAIRN_SERVER_WIRE_RPC_REQUEST_WORKER_H_
#define CAIRN_SERVER_WIRE_RPC_REQUEST_WORKER_H_

#include <cstddef>
#include <deque>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "common/lifetime.h"
#include "common/worker_pool.h"

namespace cairn::rpc {

class RequestWorker {
 public:
  static constexpr size_t kMaxWaitingBytes = size_t{128} << 20;

  explicit RequestWorker(boost::asio::io_context& loop) : loop_(loop) {}

  // Calls `read` on the worker, and then `done` with its result on the loop. `bytes` is the request's size.
  // If too many bytes wait already, `done` gets RESOURCE_EXHAUSTED at once.
  void Run(size_t bytes, absl::AnyInvocable<absl::Status()> read,
           absl::AnyInvocable<void(const absl::Status&)> done);

  // Drops all requests without calling their `done`.
  void Stop();

 private:
  struct Waiting {
    size_t bytes;
    absl::AnyInvocable<void(const absl::Status&)> done;  // may hold handles that must stay on the loop
  };

  void FinishOldest(const absl::Status& status);

  boost::asio::io_context& loop_;
  std::deque<Waiting> waiting_;
  size_t waiting_bytes_ = 0;
  Lifetime lifetime_;
  WorkerPool thread_;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_REQUEST_WORKER_H_
