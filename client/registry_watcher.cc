#include "client/registry_watcher.h"

#include <iterator>
#include <utility>

namespace cairn::client {

RegistryWatcher::RegistryWatcher(Client& client, const v1::WatchRequest& request)
    : request_(request), stream_(client, [this](const Endpoint& endpoint, grpc::ClientContext* context) {
        return endpoint.registry().Watch(context, request_);
      }) {}

absl::StatusOr<ServiceUpdate> RegistryWatcher::Next() {
  for (;;) {
    v1::WatchResponse response;
    const absl::StatusOr<bool> read = stream_.Read(&response);
    if (!read.ok() || !*read) {
      assembled_.reset();
      if (!read.ok()) return read.status();
    } else if (std::optional<ServiceUpdate> update = Take(std::move(response))) {
      stream_.Complete();
      return *std::move(update);
    }
  }
}

std::optional<ServiceUpdate> RegistryWatcher::Take(v1::WatchResponse response) {
  ServiceUpdate update;
  if (response.full_state()) {
    if (!assembled_.has_value()) {
      assembled_.emplace().full_state = true;
      // From here on a broken stream is mended by a full state: the revision before may lie on the other side
      // of a reset.
      request_.set_after_revision(0);
    }
    assembled_->reset |= response.reset();
    assembled_->changes.insert(assembled_->changes.end(),
                               std::make_move_iterator(response.mutable_changes()->begin()),
                               std::make_move_iterator(response.mutable_changes()->end()));
    if (!response.full_state_end()) return std::nullopt;
    update = *std::exchange(assembled_, std::nullopt);
  } else {
    update.changes.assign(std::make_move_iterator(response.mutable_changes()->begin()),
                          std::make_move_iterator(response.mutable_changes()->end()));
  }
  update.revision = response.header().revision();
  request_.set_after_revision(update.revision);
  return update;
}

}  // namespace cairn::client
