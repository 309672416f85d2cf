// Keeps the list of the host's services in a file that only the agent's user can read (docs/formats.md).
//
// Thread safety: the io_context's thread. One coroutine at a time calls Save().
#ifndef CAIRN_CLIENT_AGENT_HOST_LIST_FILE_H_
#define CAIRN_CLIENT_AGENT_HOST_LIST_FILE_H_

#include <string>

#include "client/agent/host/disk_work.h"
#include "common/file.h"
#include "common/log.h"
#include "proto/internal/consul_agent.pb.h"

namespace cairn::agent {

class ListFile {
 public:
  // `log` is borrowed.
  ListFile(boost::asio::io_context& io, std::string path, Logger& log)
      : path_(std::move(path)), log_(log), disk_(io) {}

  // Call it once. It waits for the disk. Without a usable file, it returns a new list that adopts.
  internal::HostList Load();
  // A list that cannot be written is deleted, so that the next start adopts the host's services. An error
  // means that an older list remains, by which the next start would remove newer services.
  Async<absl::Status> Save(const internal::HostList& list);
  // Empty if the last Save() has written the list.
  const std::string& problem() const { return problem_; }

 private:
  bool Lock();
  void SetProblem(const absl::Status& status);

  const std::string path_;
  Logger& log_;
  DiskWork disk_;
  FileDescriptor lock_;
  bool is_taken_ = false;  // Another agent uses the file.
  std::string saved_, problem_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_LIST_FILE_H_
