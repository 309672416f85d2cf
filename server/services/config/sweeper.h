// Has what deletions of namespaces left over removed, a command at a time, while this member leads
// (storage/tables/config/deletion.h). A command or the leader that is lost costs time only: what is left
// stands in the catalog.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SWEEPER_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SWEEPER_H_

#include <functional>
#include <memory>

#include "proto/internal/config.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

class Sweeper {
 public:
  using Propose = std::function<void(internal::ConfigCommand command)>;

  // All are borrowed.
  Sweeper(Kernel& kernel, const ConfigCatalog& catalog, Propose propose);

  // Whether nothing is to be proposed: the catalog is not whole, or the member stops.
  void SetPaused(bool paused) { paused_ = paused; }
  // Something may have been left over.
  void OnChanged();

 private:
  void Look();

  Kernel& kernel_;
  const ConfigCatalog& catalog_;
  const Propose propose_;
  bool paused_ = true;
  std::unique_ptr<Timer> timer_;  // while anything is left
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SWEEPER_H_
