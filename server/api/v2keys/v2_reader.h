// Reads a node of v2: a file, or a directory with what is in it, all as of one revision. From the state of
// this member; who wants it linearizable waits for a barrier first.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_READER_H_
#define CAIRN_SERVER_API_V2KEYS_V2_READER_H_

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "server/api/v2keys/v2_answer.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

struct V2ReadResult {
  ClientError error = ClientError::kOk;
  V2Error refused;  // code 0: read
  int64_t revision = 0;
  V2Json node;
};

class V2Reader {
 public:
  // What one answer may show.
  static constexpr size_t kMaxNodes = 10'000;
  static constexpr size_t kMaxBytes = 8 << 20;

  using Done = absl::AnyInvocable<void(V2ReadResult)>;

  explicit V2Reader(Kernel& kernel) : kernel_(kernel) {}
  ~V2Reader();

  void Read(const Caller& caller, const std::string& path, bool recursive, Done done);
  // The store goes: reads under way are answered with kTimeoutWaitApplied.
  void LetGo();

 private:
  struct Job;
  using JobPtr = std::shared_ptr<Job>;

  void OnKey(const JobPtr& job, storage::Result&& result);
  void ScanMarks(const JobPtr& job);
  // True: more was read than one answer may show, and it was refused.
  bool RefuseTooLarge(const JobPtr& job);
  void ReadKeys(const JobPtr& job);
  void OnKeys(const JobPtr& job, storage::Result&& result);
  void Finish(const JobPtr& job, V2ReadResult result);
  void Refuse(const JobPtr& job, int code, std::string cause);
  void Fail(const JobPtr& job, ClientError error);

  Kernel& kernel_;
  std::list<JobPtr> jobs_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_READER_H_
