#include "server/services/config/sweeper.h"

#include <utility>

namespace cairn::server {

namespace {

// A sweep takes a few milliseconds of each member at most: with this between them others hardly notice.
constexpr absl::Duration kSweepInterval = absl::Milliseconds(250);

}  // namespace

Sweeper::Sweeper(Kernel& kernel, const ConfigCatalog& catalog, Propose propose)
    : kernel_(kernel), catalog_(catalog), propose_(std::move(propose)) {}

void Sweeper::OnChanged() {
  if (timer_ != nullptr || catalog_.leftovers().empty()) return;
  timer_ = kernel_.loop().After(kSweepInterval, [this] { Look(); });
}

void Sweeper::Look() {
  timer_.reset();
  if (!paused_ && kernel_.leader() == kernel_.self() && !catalog_.leftovers().empty()) {
    internal::ConfigCommand command;
    command.set_namespace_(*catalog_.leftovers().begin());  // one after another
    command.mutable_sweep();
    propose_(std::move(command));
  }
  OnChanged();
}

}  // namespace cairn::server
