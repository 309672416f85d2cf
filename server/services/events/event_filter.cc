#include "server/services/events/event_filter.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/message_text.h"
#include "server/services/events/event_text.h"

namespace cairn::server {
namespace {

std::string_view KindOfType(std::string_view type) { return type.substr(0, type.find('.')); }

bool NamesType(std::string_view kind, std::string_view type) {
  return kind == type || kind == KindOfType(type);
}

absl::Status UnknownKind(const std::string& kind) {
  std::set<std::string> kinds, types;
  for (const EventType& type : EventTypes()) {
    if (KindOfType(type.name) == KindOfType(kind)) types.emplace(type.name);
    if (!type.name.starts_with("receiver.")) kinds.emplace(KindOfType(type.name));
  }
  return absl::InvalidArgumentError(absl::StrCat("no event is of the kind ", QuotedInMessage(kind),
                                                 ": choose from ",
                                                 absl::StrJoin(types.empty() ? kinds : types, ", ")));
}

}  // namespace

absl::StatusOr<EventFilter> EventFilter::Of(std::vector<std::string> kinds,
                                            std::vector<std::string> prefixes) {
  constexpr size_t kMostTerms = 100;
  if (kinds.size() > kMostTerms || prefixes.size() > kMostTerms)
    return absl::InvalidArgumentError(
        absl::StrCat("give at most ", kMostTerms, " kinds, and as many prefixes"));
  EventFilter filter;
  if (kinds.empty()) filter.lanes_ = ~0U;
  for (const std::string& kind : kinds) {
    uint32_t lanes = 0;
    for (const EventType& type : EventTypes())
      lanes |= NamesType(kind, type.name) ? JournalQuery::BitOf(type.lane) : 0;
    if (lanes == 0) return UnknownKind(kind);
    filter.lanes_ |= lanes;
  }
  filter.kinds_ = std::move(kinds);
  filter.prefixes_ = std::move(prefixes);
  return filter;
}

bool EventFilter::Matches(const v1::Event& event) const {
  const auto names_it = [&event](const std::string& kind) { return NamesType(kind, event.type()); };
  const auto begins_it = [&event](const std::string& prefix) { return event.name().starts_with(prefix); };
  return (kinds_.empty() || std::ranges::any_of(kinds_, names_it)) &&
         (prefixes_.empty() || std::ranges::any_of(prefixes_, begins_it));
}

}  // namespace cairn::server
