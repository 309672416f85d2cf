#include "client/instance_set.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace cairn::client {
namespace {

// A change copies one chunk and the list of all chunks.
constexpr size_t kLargestChunk = 128;

uint64_t NewInstanceSetVersion() {
  static std::atomic<uint64_t> last = 0;
  return ++last;
}

}  // namespace

InstanceSet::InstanceSet(std::vector<v1::Instance> instances) : version_(NewInstanceSetVersion()) {
  Chunk all;
  all.reserve(instances.size());
  for (auto last = instances.rbegin(); last != instances.rend(); ++last)
    all.push_back(std::make_shared<const v1::Instance>(std::move(*last)));
  std::ranges::stable_sort(all, {}, &v1::Instance::id);
  all.erase(std::ranges::unique(all, {}, &v1::Instance::id).begin(), all.end());
  for (auto first = all.begin(); first != all.end();) {
    const auto end = first + std::min<ptrdiff_t>(kLargestChunk * 3 / 4, all.end() - first);
    parts_.push_back({std::make_shared<const Chunk>(first, end), static_cast<size_t>(end - all.begin())});
    first = end;
  }
}

const v1::Instance& InstanceSet::operator[](size_t index) const {
  const Part& part = *std::ranges::upper_bound(parts_, index, {}, &Part::end);
  return *(*part.chunk)[part.chunk->size() - (part.end - index)];
}

InstanceSet::Place InstanceSet::PlaceOf(std::string_view id) const {
  if (parts_.empty()) return {};
  const auto is_before = [id](const auto& instance) { return instance->id() < id; };
  // The last part also takes the ids behind it.
  const auto part = std::partition_point(parts_.begin(), parts_.end() - 1,
                                         [&](const Part& each) { return is_before(each.chunk->back()); });
  const auto at = std::ranges::partition_point(*part->chunk, is_before);
  return {static_cast<size_t>(part - parts_.begin()), static_cast<size_t>(at - part->chunk->begin()),
          at != part->chunk->end() && (*at)->id() == id};
}

const v1::Instance* InstanceSet::Find(std::string_view id) const {
  const Place place = PlaceOf(id);
  return place.is_taken ? (*parts_[place.part].chunk)[place.offset].get() : nullptr;
}

std::optional<size_t> InstanceSet::IndexOf(std::string_view id) const {
  const Place place = PlaceOf(id);
  if (!place.is_taken) return std::nullopt;
  return (place.part == 0 ? 0 : parts_[place.part - 1].end) + place.offset;
}

void InstanceSet::Put(v1::Instance instance) {
  const Place place = PlaceOf(instance.id());
  if (parts_.empty()) parts_.push_back({std::make_shared<const Chunk>(), 0});
  Chunk chunk = *parts_[place.part].chunk;
  if (!place.is_taken) chunk.emplace(chunk.begin() + static_cast<ptrdiff_t>(place.offset));
  chunk[place.offset] = std::make_shared<const v1::Instance>(std::move(instance));
  Replace(place.part, std::move(chunk));
}

void InstanceSet::Erase(std::string_view id) {
  const Place place = PlaceOf(id);
  if (!place.is_taken) return;
  Chunk chunk = *parts_[place.part].chunk;
  chunk.erase(chunk.begin() + static_cast<ptrdiff_t>(place.offset));
  Replace(place.part, std::move(chunk));
}

void InstanceSet::Replace(size_t part, Chunk chunk) {
  const auto next = parts_.begin() + static_cast<ptrdiff_t>(part) + 1;
  // Without this, a deployment that replaces all ids could leave a chunk for each instance.
  if (next != parts_.end() && chunk.size() + next->chunk->size() <= kLargestChunk / 2) {
    chunk.insert(chunk.end(), next->chunk->begin(), next->chunk->end());
    parts_.erase(next);
  } else if (chunk.size() > kLargestChunk) {
    parts_.insert(next, {std::make_shared<const Chunk>(chunk.begin() + kLargestChunk / 2, chunk.end()), 0});
    chunk.resize(kLargestChunk / 2);
  }
  if (chunk.empty()) {
    parts_.erase(parts_.begin() + static_cast<ptrdiff_t>(part));
  } else {
    parts_[part].chunk = std::make_shared<const Chunk>(std::move(chunk));
  }
  for (; part < parts_.size(); ++part)
    parts_[part].end = (part == 0 ? 0 : parts_[part - 1].end) + parts_[part].chunk->size();
  version_ = NewInstanceSetVersion();
}

}  // namespace cairn::client
