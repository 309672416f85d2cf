// The files of this machine that are rendered from configurations and instances.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows the client and the log.
#ifndef CAIRN_CLIENT_AGENT_FILES_RENDERED_FILES_H_
#define CAIRN_CLIENT_AGENT_FILES_RENDERED_FILES_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/agent/files/file_host.h"
#include "client/agent/services/local_services.h"
#include "client/agent/services/watched_services.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class RenderedFiles {
 public:
  // Snapshots of configurations are kept in `snapshot_dir`, one for each file; empty: nowhere.
  RenderedFiles(client::Client& client, AgentLog& log, std::string snapshot_dir);

  // These are all from now on. A file that is no longer among them stays as it is, on its own; one whose
  // settings or template have changed is followed anew. The others are restored if they are missing.
  void Set(const std::vector<FileConfig>& files);

  // Gives each file the current instances of the services that its template lists.
  void UpdateInstances(const WatchedServices& watched);

  // Gives each file the health of the service that its `health-of` names.
  void UpdateHealth(const LocalServices& services);

  // Nothing is rendered any more; a command that runs is killed.
  void Stop();
  // Returns false if a file has not ended within ten seconds.
  bool AwaitStop();

  // For a person.
  client::Json Report() const;

 private:
  client::Client& client_;
  AgentLog& log_;
  const std::string snapshot_dir_;
  std::map<std::string, FileHost> files_;  // by target
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_RENDERED_FILES_H_
