#include "server/api/access/audit_lists.h"

#include <algorithm>
#include <utility>

#include "server/api/access/member_lists.h"

namespace cairn::server {

AuditLists::AuditLists(Kernel& kernel, MemberQueries& queries, const AuditLog& log)
    : kernel_(kernel), queries_(queries), log_(log) {
  queries_.SetHandler(QueryKind::kAuditEvents, [this](std::string_view question) {
    v1::ListAuditEventsRequest request;
    return request.ParseFromArray(question.data(), static_cast<int>(question.size())) ? OwnList(request)
                                                                                      : std::string();
  });
}

AuditLists::~AuditLists() { queries_.SetHandler(QueryKind::kAuditEvents, nullptr); }

void AuditLists::Collect(const v1::ListAuditEventsRequest& request,
                         absl::AnyInvocable<void(const v1::ListAuditEventsResponse&)> done) {
  AskMembers(kernel_, queries_, QueryKind::kAuditEvents, request.SerializeAsString(), OwnList(request),
             absl::Seconds(2),
             [members = kernel_.Members(), done = std::move(done)](const MemberAnswers& answers) mutable {
               v1::ListAuditEventsResponse all;
               ReadMemberLists(members, answers, &all, [&all](const v1::ListAuditEventsResponse& part) {
                 all.mutable_events()->MergeFrom(part.events());
               });
               std::stable_sort(all.mutable_events()->pointer_begin(), all.mutable_events()->pointer_end(),
                                [](const v1::AuditEvent* a, const v1::AuditEvent* b) {
                                  return a->unix_ms() > b->unix_ms();
                                });
               done(all);
             });
}

std::string AuditLists::OwnList(const v1::ListAuditEventsRequest& request) const {
  // The lists of five members must fit into the 4 MiB that gRPC clients accept by default.
  constexpr size_t kMaxListBytes = 768 << 10;
  v1::ListAuditEventsResponse list;
  int64_t since_unix_s = absl::ToUnixSeconds(log_.complete_since());
  size_t bytes = 0;
  for (const v1::AuditEvent& event : log_.recent()) {
    bytes += event.ByteSizeLong();
    if (bytes > kMaxListBytes ||
        (request.limit() != 0 && static_cast<uint32_t>(list.events_size()) == request.limit())) {
      since_unix_s = event.unix_ms() / 1000;
      break;
    }
    *list.add_events() = event;
  }
  list.add_sources()->set_since_unix_s(since_unix_s);
  return list.SerializeAsString();
}

}  // namespace cairn::server
