#include "server/services/config/service/list_order.h"

#include <algorithm>
#include <utility>

#include "absl/container/btree_map.h"
#include "server/services/config/service/shown.h"

namespace cairn::server {
namespace {

// What the orders need of a namespace, apart from its clients.
struct OrderFacts {
  explicit OrderFacts(const ConfigNamespace& of)
      : is_rolling_out(of.rolling_out()),
        is_published(of.head.current() != 0 || is_rolling_out),
        is_aborted(is_published && of.head.rollout().state() == v1::ROLLOUT_STATE_ABORTED &&
                   of.head.rollout().target() == of.head.newest()),
        rejections(is_rolling_out ? of.RolloutTotals().rejected() : 0) {}

  // A lower rank is listed first.
  int Rank() const {
    if (rejections > 0) return 1;
    if (is_aborted) return 2;
    return is_rolling_out ? 3 : 4;
  }

  bool is_rolling_out, is_published, is_aborted;
  uint32_t rejections;
};

// One further namespace shows that there are more.
size_t PageEndOf(const v1::ListConfigsRequest& request) {
  return size_t{request.offset()} + request.limit() + 1;
}

v1::ConfigSummary OrderedSummary(const ConfigNamespace& name_space) {
  v1::ConfigSummary summary = ShownSummary(name_space);
  const OrderFacts facts(name_space);
  if (!facts.is_published) return summary;
  summary.set_published_ms(name_space.head.time_ms());
  summary.set_aborted(facts.is_aborted);
  if (facts.is_rolling_out) summary.set_rollout_rejections(facts.rejections);
  return summary;
}

}  // namespace

absl::Status CheckListOrder(const v1::ListConfigsRequest& request) {
  if (!v1::ConfigOrder_IsValid(request.order()))
    return absl::InvalidArgumentError("this member does not know the order: leave it out, or upgrade");
  if (request.order() == v1::CONFIG_ORDER_UNSPECIFIED ? request.offset() != 0 : !request.after().empty())
    return absl::InvalidArgumentError("go on with offset if an order is set, and otherwise with after");
  return absl::OkStatus();
}

std::vector<const ConfigNamespace*> CandidatesForPage(const ConfigCatalog& catalog,
                                                      const v1::ListConfigsRequest& request,
                                                      const NamespaceNames* suspects) {
  const size_t page_end = PageEndOf(request);
  absl::btree_map<std::string_view, const ConfigNamespace*> found;
  for (const auto& [name, name_space] : catalog.namespaces()) {
    if (found.size() == page_end) break;
    if (name_space.exists()) found.emplace(name, &name_space);
  }
  const auto add = [&](std::string_view name) {
    if (const ConfigNamespace* name_space = catalog.Find(name)) found.emplace(name_space->name, name_space);
  };
  const ConfigCatalog::Indexes& indexes = catalog.indexes();
  std::ranges::for_each(indexes.rolling_out, add);
  std::ranges::for_each(indexes.aborted, add);
  if (suspects != nullptr) std::ranges::for_each(*suspects, add);
  size_t newest = request.order() == v1::CONFIG_ORDER_NEWEST_FIRST ? page_end : 0;
  for (auto at = indexes.newest.begin(); newest > 0 && at != indexes.newest.end(); ++at, --newest)
    add(at->second);
  std::vector<const ConfigNamespace*> candidates;
  for (const auto& [name, name_space] : found) candidates.push_back(name_space);
  return candidates;
}

void AddOrderedSummaries(const std::vector<const ConfigNamespace*>& selected,
                         const v1::ListConfigsRequest& request, const NamespaceNames* suspects,
                         v1::ListConfigsResponse* list) {
  const bool is_worst_first = request.order() == v1::CONFIG_ORDER_WORST_FIRST;
  v1::ConfigCounts& counts = *list->mutable_counts();
  counts.set_total(static_cast<uint32_t>(selected.size()));
  std::vector<std::pair<int64_t, size_t>> order;  // ranks with places in `selected`
  order.reserve(selected.size());
  for (const ConfigNamespace* one : selected) {
    const OrderFacts facts(*one);
    if (facts.is_aborted) counts.set_aborted(counts.aborted() + 1);
    if (facts.is_rolling_out) counts.set_rolling_out(counts.rolling_out() + 1);
    if (facts.rejections > 0) counts.set_rejected_rollouts(counts.rejected_rollouts() + 1);
    const int64_t changed = facts.is_published ? one->head.changed_revision() : 0;
    order.emplace_back(is_worst_first ? facts.Rank() : -changed, order.size());
  }
  const size_t page_end = PageEndOf(request);
  const auto end = is_worst_first && suspects == nullptr
                       ? order.end()
                       : order.begin() + static_cast<ptrdiff_t>(std::min(page_end, order.size()));
  std::ranges::nth_element(order, end);
  const auto rest =
      suspects == nullptr || suspects->empty() ? end : std::partition(end, order.end(), [&](const auto& one) {
        return suspects->contains(selected[one.second]->name);
      });
  std::sort(order.begin(), rest);
  for (auto at = order.begin(); at != rest; ++at)
    *list->add_configs() = OrderedSummary(*selected[at->second]);
}

void SortWorstFirst(v1::ListConfigsResponse* list) {
  auto& configs = *list->mutable_configs();
  const auto others = std::stable_partition(configs.pointer_begin(), configs.pointer_end(),
                                            [](const auto* one) { return one->clients().rejected(); });
  std::sort(configs.pointer_begin(), others,
            [](const auto* a, const auto* b) { return a->namespace_() < b->namespace_(); });
  list->mutable_counts()->set_rejected(static_cast<uint32_t>(others - configs.pointer_begin()));
}

void KeepOrderedPage(uint32_t offset, uint32_t limit, v1::ListConfigsResponse* list) {
  auto& configs = *list->mutable_configs();
  configs.DeleteSubrange(0, static_cast<int>(std::min(offset, static_cast<uint32_t>(configs.size()))));
  if (std::cmp_less_equal(configs.size(), limit)) return;
  list->set_more(true);
  configs.DeleteSubrange(static_cast<int>(limit), configs.size() - static_cast<int>(limit));
}

}  // namespace cairn::server
