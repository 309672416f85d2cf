// One call of Admin.FollowLog whose reads have time limits.
//
// Thread safety: none.
// Lifetime:      borrows the endpoint. The destructor cancels the call.
#ifndef CAIRN_CLIENT_CLI_BACKUP_LOG_CALL_H_
#define CAIRN_CLIENT_CLI_BACKUP_LOG_CALL_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "client/endpoint_pool.h"
#include "grpcpp/completion_queue.h"
#include "grpcpp/support/async_stream.h"

namespace cairn::client {

class LogCall {
 public:
  enum class Event : uint8_t { kNothing, kMessage, kEnd };

  LogCall(const Endpoint& endpoint, const std::string& token, const v1::FollowLogRequest& request);
  ~LogCall();
  LogCall(const LogCall&) = delete;
  LogCall& operator=(const LogCall&) = delete;

  // Waits for `limit` at most. Must not be called after kEnd.
  Event Wait(absl::Duration limit);
  v1::FollowLogResponse& message() { return message_; }  // from kMessage until the next Wait()
  const grpc::Status& end() const { return end_; }       // after kEnd

 private:
  enum class Step : uint8_t { kStarting, kIdle, kReading, kFinishing };

  Step step_ = Step::kStarting;
  v1::FollowLogResponse message_;
  grpc::Status end_;
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  std::unique_ptr<grpc::ClientAsyncReader<v1::FollowLogResponse>> stream_;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_BACKUP_LOG_CALL_H_
