// One watch of the hub, as a door that waits for changes of a key or range wants it.
//
// Thread safety: the core loop's thread.
// Lifetime:      ends when it is destroyed. Must not be destroyed from within `on_response`.
#ifndef CAIRN_SERVER_API_SHARED_KEY_WATCH_H_
#define CAIRN_SERVER_API_SHARED_KEY_WATCH_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/watch/watch_hub.h"

namespace cairn::server {

class KeyWatch final : private WatchSink {
 public:
  // Every response of the hub: `created` first, then events, at last `canceled`. Answers whether it takes
  // more for now; after a false, Resume.
  using OnResponse = std::function<bool(const etcdserverpb::WatchResponse& response)>;

  KeyWatch(Kernel& kernel, const Caller& caller, OnResponse on_response);
  ~KeyWatch() override;
  KeyWatch(const KeyWatch&) = delete;
  KeyWatch& operator=(const KeyWatch&) = delete;

  // Once. From `start_revision` on; 0 = what changes from now on. The first responses may come from within.
  void Start(const std::string& key, const std::string& range_end, int64_t start_revision);
  void Resume();

 private:
  void Send(WatchMessage message) override;
  void OnOutOfService(const std::string& reason) override;
  bool writable() const override { return writable_; }

  WatchHub& hub_;
  const OnResponse on_response_;
  WatchStreamId stream_ = 0;
  bool writable_ = true;
};

// Why a watch was canceled.
absl::Status StatusOfCanceled(const etcdserverpb::WatchResponse& response);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_KEY_WATCH_H_
