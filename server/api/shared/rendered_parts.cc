#include "server/api/shared/rendered_parts.h"

#include <algorithm>

#include "common/absl_view.h"

namespace cairn::server {
namespace {

constexpr size_t kMostGroups = 256;
constexpr size_t kBytesAroundPart = 200;

}  // namespace

std::shared_ptr<RenderedParts::Group> RenderedParts::GroupOf(const std::string& kind) {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<Group>& kept = groups_[kind];
  if (kept == nullptr) {
    kept = std::make_shared<Group>();
    bytes_ += kept->bytes = kind.size() + kBytesAroundPart;
  }
  kept->used_at = ++uses_;
  std::shared_ptr<Group> group = kept;
  MakeSpace();
  return group;
}

RenderedParts::Text RenderedParts::Find(const Group& group, std::string_view name,
                                        const Revisions& revisions) const {
  const std::lock_guard lock(mutex_);
  const auto found = group.parts.find(ToAbsl(name));
  return found != group.parts.end() && found->second.first == revisions ? found->second.second : nullptr;
}

RenderedParts::Text RenderedParts::Keep(Group& group, std::string_view name, const Revisions& revisions,
                                        std::string rendered) {
  rendered.shrink_to_fit();
  Text text = std::make_shared<const std::string>(std::move(rendered));
  const std::lock_guard lock(mutex_);
  if (group.is_dropped) return text;
  auto& [known_revisions, known] = group.parts[ToAbsl(name)];
  bytes_ -= group.bytes;
  group.bytes += text->size() + (known == nullptr ? name.size() + kBytesAroundPart : 0);
  if (known != nullptr) group.bytes -= known->size();
  bytes_ += group.bytes;
  known_revisions = revisions;
  known = text;
  MakeSpace();
  return text;
}

size_t RenderedParts::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

void RenderedParts::MakeSpace() {
  while (bytes_ > most_bytes_ || groups_.size() > kMostGroups) {
    const auto oldest =
        std::ranges::min_element(groups_, {}, [](const auto& entry) { return entry.second->used_at; });
    bytes_ -= oldest->second->bytes;
    *oldest->second = {.parts = {}, .is_dropped = true};
    groups_.erase(oldest);
  }
}

}  // namespace cairn::server
