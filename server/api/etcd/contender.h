// One call of Lock or Campaign: writes a key into the queue (lock_queue.h), and waits until that key is the
// first. A call that ends earlier removes its key.
//
// Calls with the same lease share one key, for example when a client repeats a call. One call's removal must
// not release a lock that another call has won. A call therefore removes the key only if it wrote the key
// last, and it writes the key again before it wins if another call wrote last.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ETCD_CONTENDER_H_
#define CAIRN_SERVER_API_ETCD_CONTENDER_H_

#include <cstdint>
#include <functional>
#include <string>

#include "proto/errors.h"
#include "server/api/etcd/waiting_calls.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

struct Contender {
  std::string name;
  int64_t lease = 0;  // 0 = grant a new lease
  std::string value;
  // The answer if the key is deleted while the call waits, for example because its lease has ended.
  ClientError if_key_is_lost = ClientError::kOk;
  // Returns the serialized answer of the winner, without its header.
  std::function<std::string(const std::string& key, int64_t create_revision, int64_t lease)> answer;
};

void Contend(WaitingCalls& calls, rpc::CallPtr call, Contender contender);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_CONTENDER_H_
