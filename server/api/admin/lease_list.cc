#include "server/api/admin/lease_list.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"

namespace cairn::server {
namespace {

// Returns the places of a page's first entry, and of the entry after its last.
template <typename Request>
std::pair<ptrdiff_t, ptrdiff_t> BoundsOfPage(const Request& request, ptrdiff_t total) {
  const ptrdiff_t first = std::min<ptrdiff_t>(request.offset(), total);
  return {first, request.limit() == 0 ? total : std::min<ptrdiff_t>(first + request.limit(), total)};
}

v1::ListLeasesResponse PageOfLeases(const std::vector<storage::LeaseInfo>& leases,
                                    const v1::ListLeasesRequest& request) {
  std::vector<int64_t> ids;
  ids.reserve(leases.size());
  for (const storage::LeaseInfo& lease : leases) ids.push_back(lease.id.value());
  const auto [first, end] = BoundsOfPage(request, std::ssize(ids));
  std::ranges::nth_element(ids, ids.begin() + first);
  std::partial_sort(ids.begin() + first, ids.begin() + end, ids.end());
  v1::ListLeasesResponse response;
  response.set_total(static_cast<uint32_t>(ids.size()));
  response.mutable_ids()->Add(ids.begin() + first, ids.begin() + end);
  return response;
}

void ListLeasePage(Kernel& kernel, const rpc::CallPtr& call, const v1::ListLeasesRequest& request) {
  kernel.LinearizableBarrier(call->caller(), [&kernel, call, request](ClientError error) {
    if (error != ClientError::kOk) return call->Finish(InfoOf(error).code, InfoOf(error).text);
    call->Respond(PageOfLeases(kernel.ReadableLeases(call->caller()), request));
  });
}

void ListKeysOfLease(Kernel& kernel, const rpc::CallPtr& call, const v1::ListLeaseKeysRequest& request) {
  kernel.LinearizableBarrier(call->caller(), [&kernel, call, request](ClientError error) {
    std::vector<std::string> keys;
    if (error == ClientError::kOk)
      error = kernel.KeysOfLease(call->caller(), storage::LeaseId(request.id()), &keys);
    if (error != ClientError::kOk) return call->Finish(InfoOf(error).code, InfoOf(error).text);
    const auto [first, end] = BoundsOfPage(request, std::ssize(keys));
    v1::ListLeaseKeysResponse response;
    response.set_total(static_cast<uint32_t>(keys.size()));
    response.mutable_keys()->Add(keys.begin() + first, keys.begin() + end);
    call->Respond(response);
  });
}

}  // namespace

void RegisterLeaseList(rpc::Server& server, Kernel& kernel) {
  server.AddUnary<v1::ListLeasesRequest>("/cairn.v1.Admin/ListLeases", Rule::kLogin,
                                         std::bind_front(ListLeasePage, std::ref(kernel)));
  server.AddUnary<v1::ListLeaseKeysRequest>("/cairn.v1.Admin/ListLeaseKeys", Rule::kLogin,
                                            std::bind_front(ListKeysOfLease, std::ref(kernel)));
}

}  // namespace cairn::server
