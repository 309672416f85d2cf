#include "server/services/registry/instance_search.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/names/limits.h"
#include "common/names/names.h"

namespace cairn::server {
namespace {

constexpr int kMostSearchTexts = 8;
constexpr uint32_t kFoundByDefault = 100;
constexpr uint32_t kMostFound = 1'000;
constexpr size_t kMostFoundBytes = 1 << 20;

// The worst comes first.
enum class Trouble : uint8_t { kCritical, kHeld, kStarting, kDraining, kWarning, kNone };

Trouble TroubleOf(const v1::Instance& instance) {
  if (instance.held()) return Trouble::kHeld;
  switch (instance.state()) {
    case v1::INSTANCE_STATE_PASSING:
      return Trouble::kNone;
    case v1::INSTANCE_STATE_WARNING:
      return Trouble::kWarning;
    case v1::INSTANCE_STATE_DRAINING:
      return Trouble::kDraining;
    case v1::INSTANCE_STATE_STARTING:
      return Trouble::kStarting;
    default:
      return Trouble::kCritical;
  }
}

// One line for each instance, in their order: the id, a tab, and the address with the first port, all in
// lower case. A search reads this text instead of the instances, which lie all over the memory.
std::string_view SearchTextOf(const CatalogService& service) {
  std::string& text = service.search_text;
  if (!text.empty()) return text;
  for (const auto& [id, stored] : service.instances) {
    const v1::Instance& instance = stored->shown;
    const size_t begin = text.size();
    const bool has_brackets = !instance.ports().empty() && absl::StrContains(instance.address(), ':');
    absl::StrAppend(&text, id, "\t", has_brackets ? "[" : "", instance.address(), has_brackets ? "]" : "");
    if (!instance.ports().empty()) absl::StrAppend(&text, ":", instance.ports(0).number());
    std::replace(text.begin() + static_cast<ptrdiff_t>(begin), text.end(), '\n', '\t');
    text += '\n';
  }
  absl::AsciiStrToLower(&text);
  return text;
}

class InstanceConditions {
 public:
  explicit InstanceConditions(const v1::ListInstancesRequest& request)
      : request_(request),
        selector_(request.selector()),
        address_(request.address()),
        is_empty_(request.id().empty() && request.address().empty() && request.search().empty() &&
                  request.port() == 0 && request.selector().ByteSizeLong() == 0) {
    for (const std::string& text : request.search()) texts_.push_back(absl::AsciiStrToLower(text));
  }

  bool empty() const { return is_empty_; }

  void VisitMatches(const CatalogService& service, absl::FunctionRef<void(const v1::Instance&)> visit) const {
    std::string_view lines = texts_.empty() ? "" : SearchTextOf(service);
    if (!HasAllTexts(lines)) return;
    for (const auto& [id, instance] : service.instances) {
      const std::string_view line = lines.substr(0, lines.find('\n') + 1);
      lines.remove_prefix(line.size());
      if (HasAllTexts(line) && (request_.id().empty() || id == request_.id()) &&
          address_.Matches(instance->shown.address()) && selector_.Matches(instance->shown) &&
          HasPort(instance->shown))
        visit(instance->shown);
    }
  }

 private:
  bool HasPort(const v1::Instance& instance) const {
    return request_.port() == 0 ||
           std::ranges::count(instance.ports(), request_.port(), &v1::Port::number) > 0;
  }

  bool HasAllTexts(std::string_view lines) const {
    return std::ranges::all_of(texts_, [lines](const std::string& text) {
      return memmem(lines.data(), lines.size(), text.data(), text.size()) != nullptr;
    });
  }

  const v1::ListInstancesRequest& request_;
  const InstanceSelector selector_;
  const AddressMatcher address_;
  const bool is_empty_;
  std::vector<std::string> texts_;  // in lower case
};

std::vector<const CatalogService*> SearchedServices(const Catalog& catalog, const Visible& visible,
                                                    const v1::ListInstancesRequest& request) {
  const std::string_view only = request.all_namespaces() ? "" : NamespaceOrDefault(request.namespace_());
  std::vector<const CatalogService*> services;
  catalog.VisitServices(only, only.empty() ? "" : request.service(), [&](const CatalogService& service) {
    if (!only.empty() && service.name.name_space != only) return false;
    if (!request.service().empty() && service.name.service != request.service()) return only.empty();
    if (visible.Service(service.name.name_space, service.name.service)) services.push_back(&service);
    return true;
  });
  return services;
}

uint32_t PageSizeOf(const v1::ListInstancesRequest& request) {
  return request.limit() == 0 ? kFoundByDefault : request.limit();
}

// The instances are ordered already.
void AddFoundPage(const std::vector<const v1::Instance*>& found, const v1::ListInstancesRequest& request,
                  v1::ListInstancesResponse* response) {
  const uint32_t limit = PageSizeOf(request);
  size_t bytes = 0;
  for (size_t place = request.offset(); place < found.size(); ++place) {
    if (std::cmp_equal(response->instances_size(), limit) || bytes >= kMostFoundBytes)
      return response->set_more(true);
    v1::Instance& shown = *response->add_instances() = *found[place];
    if (request.brief()) {
      shown.clear_tags();
      shown.clear_metadata();
      shown.clear_checks();
    }
    bytes += shown.ByteSizeLong();
  }
}

}  // namespace

std::optional<AddressMatcher::Ipv6Bytes> AddressMatcher::Ipv6BytesOf(std::string_view address) {
  Ipv6Bytes bytes = {};
  const bool is_ipv6 = address.find(':') != std::string_view::npos &&
                       inet_pton(AF_INET6, std::string(address).c_str(), bytes.data()) == 1;
  return is_ipv6 ? std::optional(bytes) : std::nullopt;
}

bool AddressMatcher::Matches(std::string_view address) const {
  if (ipv6_.has_value()) return Ipv6BytesOf(address) == ipv6_;
  return wanted_.empty() || absl::EqualsIgnoreCase(ToAbsl(address), wanted_);
}

absl::Status CheckInstanceSearch(const v1::ListInstancesRequest& request) {
  absl::Status status = CheckNamespace(request.namespace_());
  if (status.ok() && !request.service().empty()) status = CheckServiceName(request.service());
  if (status.ok()) status = CheckText("id", request.id(), registry_limits::kIdBytes);
  if (status.ok()) status = CheckText("address", request.address(), registry_limits::kAddressBytes);
  if (status.ok()) status = CheckSelector(request.selector());
  if (status.ok()) status = CheckNumber("limit", request.limit(), 0, kMostFound);
  if (status.ok() && request.search_size() > kMostSearchTexts) {
    status = absl::InvalidArgumentError(
        absl::StrCat("search has ", request.search_size(), " texts: give ", kMostSearchTexts, " at most"));
  }
  for (const std::string& text : request.search()) {
    if (status.ok()) status = CheckText("search", text, registry_limits::kIdBytes);
  }
  return status;
}

v1::ListInstancesResponse SearchInstances(const Catalog& catalog, const Visible& visible,
                                          const v1::ListInstancesRequest& request) {
  v1::ListInstancesResponse response;
  const InstanceConditions conditions(request);
  std::array<std::vector<const v1::Instance*>, static_cast<size_t>(Trouble::kNone) + 1> by_trouble;
  const std::vector<const v1::Instance*>& passing = by_trouble.back();
  // of each kind of healthy instances
  const size_t needed = request.only_unhealthy() ? 0 : size_t{request.offset()} + PageSizeOf(request) + 1;
  size_t total = 0, unhealthy = 0;
  for (const CatalogService* service : SearchedServices(catalog, visible, request)) {
    const auto add = [&](const v1::Instance& instance, Trouble trouble) {
      if (trouble < Trouble::kWarning) ++unhealthy;
      std::vector<const v1::Instance*>& listed = by_trouble[static_cast<size_t>(trouble)];
      if (trouble < Trouble::kWarning || listed.size() < needed) listed.push_back(&instance);
    };
    if (!conditions.empty()) {
      conditions.VisitMatches(*service, [&](const v1::Instance& instance) {
        ++total;
        add(instance, TroubleOf(instance));
      });
      continue;
    }
    // Once the page has enough instances that pass, the others need only be counted.
    total += service->instances.size();
    for (const auto& [id, instance] : service->troubled) {
      if (const Trouble trouble = TroubleOf(instance->shown); trouble != Trouble::kNone)
        add(instance->shown, trouble);
    }
    for (auto at = service->instances.begin(); passing.size() < needed && at != service->instances.end();
         ++at) {
      if (TroubleOf(at->second->shown) == Trouble::kNone) add(at->second->shown, Trouble::kNone);
    }
  }
  response.set_total(static_cast<uint32_t>(total));
  response.set_healthy(static_cast<uint32_t>(total - unhealthy));
  std::vector<const v1::Instance*> found;
  for (const auto& some : by_trouble) found.insert(found.end(), some.begin(), some.end());
  AddFoundPage(found, request, &response);
  return response;
}

}  // namespace cairn::server
