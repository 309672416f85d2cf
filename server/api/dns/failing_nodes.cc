#include "server/api/dns/failing_nodes.h"

#include <optional>
#include <vector>

#include "common/absl_view.h"
#include "server/services/registry/selector.h"

namespace cairn::server {

void FailingNodes::Refresh() {
  const storage::Revision changed_at = registry_.ChangedAt({kConsulNodes, ""});
  const bool is_rebuilt = registry_.rebuilds() != rebuilds_;
  if (changed_at == changed_at_ && !is_rebuilt) return;
  const std::optional<std::vector<std::string>> changed =
      is_rebuilt ? std::nullopt : registry_.ServicesChangedAfter(kConsulNodes, changed_at_);
  changed_at_ = changed_at;
  rebuilds_ = registry_.rebuilds();
  if (!changed.has_value()) {
    const bool had_any = !names_.empty();
    names_.clear();
    Read("");
    if (had_any || !names_.empty()) ++version_;
    return;
  }
  for (const std::string& node : *changed) {
    const bool failed = names_.erase(node) > 0;
    Read(node);
    if (failed != names_.contains(node)) ++version_;
  }
}

bool FailingNodes::Hosts(const v1::Instance& instance) const {
  return !names_.empty() && instance.namespace_() == "default" &&
         names_.contains(ToAbsl(NodeNameOf(instance)));
}

void FailingNodes::Read(const std::string& node) {
  registry_.Visit({kConsulNodes, node}, [this](const v1::Instance& record) {
    if (!record.checks().empty() && !IsHealthy(record.state())) names_.insert(record.service());
    return true;
  });
}

}  // namespace cairn::server
