// The keys of etcd's space over plain HTTP: values as they are, revisions as entity tags.
//
//   GET    /kv/KEY                 the value; ETag is its mod revision (If-None-Match: 304)
//   GET    /kv/KEY?wait=30s        the same once it changes (kv_wait.h)
//   GET    /kv/KEY?watch           server-sent events, resumable by revision (kv_events.h); ?prefix: all
//   below GET    /kv/PREFIX?keys, ?prefix  names, or names and values, in JSON (kv_listing.h) PUT    /kv/KEY
//   the body; If-Match and If-None-Match: * make it conditional (412) DELETE /kv/KEY                 the
//   same; ?prefix: all below
//
// Errors are JSON (server/wire/http/http_error.h). docs/reference/http.md and docs/openapi/kv.yaml say all of
// it.
//
// Thread safety: the core loop's thread.
// Lifetime:      shared by the handlers that Register adds; the kernel outlives the router.
#ifndef CAIRN_SERVER_API_KEYS_KV_DOOR_H_
#define CAIRN_SERVER_API_KEYS_KV_DOOR_H_

#include <cstddef>
#include <memory>

#include "proto/errors.h"
#include "proto/etcd/kv.pb.h"
#include "server/api/keys/kv_request.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/http/http_router.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct KvDoorOptions {
  Kernel* kernel = nullptr;
  size_t max_value_bytes = 1536 << 10;
  // Of GETs with ?wait and of streams; one more is refused with 429.
  size_t max_waiting = 4'000;
};

class KvDoor final : public std::enable_shared_from_this<KvDoor> {
 public:
  // May be called for several routers with one door.
  void AddTo(HttpRouter& router);

  explicit KvDoor(const KvDoorOptions& options) : options_(options) {}

  Kernel& kernel() { return *options_.kernel; }
  const KvDoorOptions& options() const { return options_; }

  // What counts as waiting while it lives; nullptr: too many do.
  std::shared_ptr<void> BeginWaiting(const Caller& caller);

 private:
  void Get(const HttpRequest& request, HttpReply reply);
  void Watch(KvRead read, HttpReply reply);
  // Linearizable unless asked for otherwise.
  void Read(KvRead read, HttpReply reply);

  const KvDoorOptions options_;
  const std::shared_ptr<size_t> waiting_ = std::make_shared<size_t>(0);
};

// What a read answers about one key: the value with its headers; 304 where the condition says so; 404 where
// there is none (kv nullptr).
HttpResponse AnswerOfKey(const KvRead& read, const mvccpb::KeyValue* kv, int64_t revision);

// As JSON, with the list's next step as the hint.
HttpResponse AnswerOfError(ClientError error);

HttpResponse TooManyWaiting(size_t limit);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_DOOR_H_
