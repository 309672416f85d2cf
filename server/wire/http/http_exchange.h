// The rules for a request and its answer, which HTTP/1.1 and HTTP/2 share: limits, timeouts, the browser
// guard, the gate, long polls and streams. Internal to server/wire/http.
//
// An exchange carries one request at a time. A subclass moves the bytes: Http1Connection for a sequence of
// requests, and Http2Request for a single one.
//
// Thread safety: the loop's thread.
// Lifetime:      shared. Replies hold it weakly, and do nothing after Abort() or the end of their request.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_EXCHANGE_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_EXCHANGE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/timer_queue.h"
#include "server/wire/http/http_core.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

class HttpExchange : public std::enable_shared_from_this<HttpExchange>, private TimerEntry {
 public:
  virtual ~HttpExchange() = default;

  // True from the end of the request until the client has taken the answer.
  bool is_serving() const { return serving_; }
  // Ends the exchange without an answer, and tells a waiting handler.
  void Abort();
  // Answers a long poll with 503, or ends a stream, because the server stops.
  void StopWaiting();
  // Ends the request or the stream if the gate no longer allows it.
  void RecheckCaller();

 protected:
  using Fields = std::vector<std::pair<std::string_view, std::string_view>>;

  explicit HttpExchange(std::shared_ptr<HttpCore> core) : core_(std::move(core)) {}

  // --- The subclass moves the bytes. ---
  virtual HttpPeer& peer() = 0;
  // Leaves out the body if is_head().
  virtual void WriteAnswer(HttpResponse answer) = 0;
  virtual void WriteStreamHead(const HttpResponse& head) = 0;
  virtual void WritePart(std::string part) = 0;
  virtual void WriteStreamEnd() = 0;
  // The memory that a stream's unsent parts occupy.
  virtual size_t held_bytes() const = 0;
  // From now on, the subclass must call Abort() when the client leaves.
  virtual void WatchClient() = 0;
  // True if the client has cancelled the request, or has closed its side of the connection.
  virtual bool ClientHasLeft() = 0;
  // Closes the connection after the answer that follows.
  virtual void CloseAfterAnswer() = 0;
  virtual void OnAbort() = 0;

  // --- The subclass reports a request. Each function that returns false has refused the request. ---
  bool BeginRequest(std::string_view method, std::string_view target, bool has_valid_host);
  // `length` is the declared size of the body.
  bool ExpectBody(std::optional<uint64_t> length);
  // The subclass fills in the headers and the body.
  HttpRequest& pending() { return pending_; }
  size_t max_body_bytes() const { return max_body_bytes_; }
  void Serve();
  void Refuse(int status, const std::string& what);
  void RefuseLargeHeaders();
  void RefuseLargeBody();

  // --- The subclass reports the progress of an answer. ---
  // The client has taken some of a stream. Returns true if the subclass should call TellWritable().
  bool OnStreamProgress();
  void TellWritable();
  // The client has taken the whole answer. The subclass calls the result last, if it is set.
  [[nodiscard]] HttpResponder::Callback Finish();
  // Many clients read a refusal only after they have sent their whole body, so the subclass drops that body.
  void BeginDrain();
  // Counts dropped bytes. Returns false if the client has used up its allowance.
  bool Drained(size_t bytes);

  // Aborts the exchange after `limit`, unless another limit is set before.
  void SetLimit(absl::Duration limit) { core_->SetTimer(*this, limit); }
  // The headers of an answer, without its length. They point into `answer`.
  Fields FieldsOf(const HttpResponse& answer) const;

  HttpCore& core() const { return *core_; }
  bool is_aborted() const { return aborted_; }
  bool is_head() const { return head_; }
  bool is_refused() const { return refused_; }
  bool is_answered() const { return answered_; }
  bool is_streaming() const { return streaming_; }
  bool is_waiting() const { return static_cast<bool>(gone_) || streaming_; }

 private:
  class Responder;

  void OnTimer() override;
  void Admit(const Route& route, Gate::Attempt attempt);
  void CallHandler(const Caller& caller);
  // Counts `bytes` in the server's buffered bytes, in place of the last amount. Returns false if they do not
  // fit.
  bool Reserve(size_t bytes);
  void EndWaiting(const std::string& why);
  void EndWaiting(HttpResponse answer);
  void Write(HttpResponse answer);
  void Count(int status);
  void SetStreamLimit();

  // --- Responder calls these for the current request only. ---
  void Answer(HttpResponse answer);
  void BeginStream(HttpResponse head);
  bool SendPart(std::string part);
  void EndStream();
  void WhenGone(HttpResponder::Callback gone);

  const std::shared_ptr<HttpCore> core_;
  uint64_t request_ = 0;  // It grows when a whole answer is written, which outdates the request's reply.
  size_t reserved_ = 0;
  bool aborted_ = false;

  // --- The current request ---
  HttpRequest pending_;
  size_t max_body_bytes_ = 0;
  bool head_ = false;
  bool from_script_ = false;  // A page's script has sent the request.
  bool refused_ = false;      // The request was refused before its end.
  bool serving_ = false;
  bool answered_ = false;
  std::optional<Holding> long_poll_;  // set while the request counts as waiting
  std::optional<Caller> caller_;      // set while a handler owes its answer, or feeds a stream
  HttpResponder::Callback gone_;

  // --- Its stream, which is the exchange's last answer ---
  bool streaming_ = false;
  bool sends_events_ = false;
  bool ended_ = false;
  bool blocked_ = false;  // The handler was told to wait.
  bool cut_ = false;      // A part did not fit into memory, so the timer aborts the exchange.
  HttpResponder::Callback writable_;

  size_t drained_ = 0;
  std::chrono::steady_clock::time_point drain_until_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_EXCHANGE_H_
