// One call of Lock or Campaign: writes a key into the queue (lock_queue.h), and waits until that key is the
// first. A call that ends earlier removes its key.
//
// A client may repeat a call with the same lease while the first call still removes its key. Each call
// therefore writes the key anew, and removes it only if no later call has written it. Otherwise the late
// removal would release a lock that the repeated call has already won.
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
