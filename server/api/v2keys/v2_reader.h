// Reads a node of v2: a file, or a directory with what is in it, all as of one revision. From the state of
// this member; who wants it linearizable waits for a barrier first.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_READER_H_
#define CAIRN_SERVER_API_V2KEYS_V2_READER_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/api/v2keys/v2_answer.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

struct V2ReadResult {
  ClientError error = ClientError::kOk;
  V2Error refused;  // code 0: read
  int64_t revision = 0;
  std::string text;  // the whole answer
};

void ReadV2Node(Kernel& kernel, const Caller& caller, const std::string& path, bool recursive,
                absl::AnyInvocable<void(V2ReadResult)> done);

// The rights that a read of the path or a wait for it needs.
std::vector<storage::OwnedNeed> V2ReadNeeds(std::string_view path);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_READER_H_
