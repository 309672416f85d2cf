#include "server/services/listing/host_marks.h"

#include <utility>
#include <vector>

#include "server/services/listing/listed.h"

namespace cairn::server {

void HostMarks::OnChanged(const InstanceChanged& change) {
  Note(change.after != nullptr ? *change.after : *change.before, /*exists=*/change.after != nullptr);
  ProposeSoon();
}

void HostMarks::OnRebuilt() {
  missing_.clear();
  registry_.catalog().VisitServices({}, {}, [this](const CatalogService& service) {
    for (const auto& [id, instance] : service.instances) Note(*instance, /*exists=*/true);
    return true;
  });
}

void HostMarks::Note(const CatalogInstance& instance, bool exists) {
  const bool is_missing = exists && instance.host_is_out != instance.has_host_mark;
  if (!is_missing && missing_.empty()) return;
  const v1::Instance& shown = instance.shown;
  const std::string key = storage::InstanceKeyOf({shown.namespace_(), shown.service(), shown.id()});
  missing_.erase(key);
  if (!is_missing) return;
  *missing_[key].mutable_key() = KeyOfGeneration(shown);
  missing_[key].set_is_out(instance.host_is_out);
}

// An observer of the catalog must not propose in the same turn.
void HostMarks::ProposeSoon() {
  if (missing_.empty() || pending_ > 0 || kernel_.leader() != kernel_.self() ||
      kernel_.store().level() < storage::Level::kSafeChoices)
    return;
  pending_ = 1;
  kernel_.loop().Post(lifetime_.Guard([this] { Propose(); }));
}

// The change that a command makes takes it out of `missing_`. After an error, the next second repeats it.
void HostMarks::Propose() {
  constexpr size_t kMostMarksAtOnce = 1000;
  std::vector<internal::RegistryCommand> commands;
  for (auto at = missing_.begin(); at != missing_.end() && commands.size() < kMostMarksAtOnce; ++at)
    *commands.emplace_back().mutable_host_mark() = at->second;
  pending_ = commands.size();
  for (internal::RegistryCommand& command : commands) {
    registry_.pacer().Propose(kernel_.own(), std::move(command),
                              lifetime_.Guard([this](storage::Result&& result) {
                                if (--pending_ == 0 && result.error == ClientError::kOk && registry_.ready())
                                  ProposeSoon();
                              }));
  }
}

}  // namespace cairn::server
