// One watch that goes on across the death of members: when a connection breaks, the watch is opened again at
// another member from the next revision on, so that no event is lost and none comes twice.
//
// Thread safety: Next from one thread at a time; Cancel from any.
// Lifetime:      borrows the client.
#ifndef CAIRN_CLIENT_WATCHER_H_
#define CAIRN_CLIENT_WATCHER_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/resuming_stream.h"
#include "grpcpp/client_context.h"
#include "grpcpp/completion_queue.h"
#include "grpcpp/support/async_stream.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::client {

class Watcher {
 public:
  // Start revision, range, filters, prev_kv and progress_notify as in `request`; its watch_id and fragment do
  // not count. When nothing has come for `quiet` while Next waits, it asks up to which revision all has been
  // seen: else a watch of keys that nobody changes could not go on once the history since its start is
  // compacted.
  Watcher(Client& client, const etcdserverpb::WatchCreateRequest& request,
          absl::Duration quiet = absl::Seconds(30));
  ~Watcher();

  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // The next response: the one that says the watch stands (`created`, once), events of whole revisions, or
  // progress (no events), if the request wants it. Waits for it, however long no member can be reached.
  // Errors: OUT_OF_RANGE when history was compacted (see compact_revision), CANCELLED after Cancel, or
  // whatever the server refuses the watch with.
  absl::StatusOr<etcdserverpb::WatchResponse> Next();

  // Ends a Next that waits, and all that follow.
  void Cancel() { keeper_.Cancel(); }

  // The first revision not yet delivered; 0 before the watch stands, if it began at "now".
  int64_t next_revision() const { return request_.start_revision(); }
  // Set when the watch ended because its start is no longer kept: the oldest revision that is.
  int64_t compact_revision() const { return compact_revision_; }

 private:
  using Stream = grpc::ClientAsyncReaderWriter<etcdserverpb::WatchRequest, etcdserverpb::WatchResponse>;

  // Opens stream_ at a member that takes a connection. Read tells whether it stands.
  void Begin(const Endpoint& endpoint, grpc::ClientContext* context);
  // False: the stream is over, and Finish says why.
  bool Read(etcdserverpb::WatchResponse* response);
  grpc::Status Finish();
  // Waits for the one operation of the stream that is under way.
  void Await();
  // Returns why the watch ends, or OK if it goes on with a new login.
  absl::Status EndOf(const etcdserverpb::WatchResponse& canceled);

  etcdserverpb::WatchCreateRequest request_;  // start_revision moves on with what was seen
  const absl::Duration quiet_;
  int64_t compact_revision_ = 0;
  bool announced_ = false;  // `created` has been passed on

  StreamKeeper keeper_;
  grpc::CompletionQueue queue_;  // of stream_; empty between the methods above
  std::unique_ptr<Stream> stream_;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_WATCHER_H_
