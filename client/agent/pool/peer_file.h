// Remembers the pool in snapshot-dir, for the agent's next start. docs/formats.md has the layout.
//
// Thread safety: none. It borrows the log.

#ifndef CAIRN_CLIENT_AGENT_POOL_PEER_FILE_H_
#define CAIRN_CLIENT_AGENT_POOL_PEER_FILE_H_

#include <set>
#include <string>

#include "client/agent/shared/agent_log.h"
#include "client/gossip/node.h"

namespace cairn::agent {

class PeerFile {
 public:
  // Nothing is remembered if `snapshot_dir` is empty.
  PeerFile(AgentLog& log, const std::string& snapshot_dir);

  // Returns nothing if `join` shares no address with that of the last run. The machine may then belong to
  // another pool, and its former peers would merge both.
  gossip::Remembered Load(const std::set<std::string>& join);
  // Writes the file if its content changes. Returns false after an error.
  bool Save(const gossip::Remembered& peers, const std::set<std::string>& join);

 private:
  AgentLog& log_;
  const std::string path_;
  std::string saved_;
};

// Returns what the next start should know of the node's pool.
gossip::Remembered PeersToRemember(const gossip::Node& node);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_PEER_FILE_H_
