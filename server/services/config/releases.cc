#include "server/services/config/releases.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "server/services/config/limits.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::server {

using internal::ConfigPart;
using internal::ConfigReleaseRecord;

namespace {

constexpr size_t kPlaceBytes = 100;  // in a map

template <typename Record>
std::shared_ptr<const Record> Read(MemberKernel& kernel, const std::string& key) {
  const absl::StatusOr<std::optional<storage::TableValue>> value = kernel.store().FindSystem(key);
  auto record = std::make_shared<Record>();
  if (!value.ok() || !value->has_value() || !record->ParseFromString(*(*value)->bytes)) return nullptr;
  return record;
}

size_t MemoryOf(const ReleaseContent& content) {
  constexpr size_t kBytesOfParsedItem = 200;
  size_t bytes = 0;
  for (const internal::ConfigPartRef& part : content.record->parts())
    bytes += part.bytes() + part.items() * kBytesOfParsedItem;
  return bytes;
}

// The arena saves three allocations for each item.
std::shared_ptr<const ConfigPart> ReadPart(MemberKernel& kernel, const std::string& key) {
  const absl::StatusOr<std::optional<storage::TableValue>> value = kernel.store().FindSystem(key);
  if (!value.ok() || !value->has_value()) return nullptr;
  const auto arena = std::make_shared<google::protobuf::Arena>();
  auto* part = google::protobuf::Arena::CreateMessage<ConfigPart>(arena.get());
  return part->ParseFromString(*(*value)->bytes) ? std::shared_ptr<const ConfigPart>(arena, part) : nullptr;
}

}  // namespace

Releases::RecordPtr Releases::FreshRecord(const ReleaseName& name) const {
  return Read<ConfigReleaseRecord>(kernel_, storage::ConfigReleaseKey(name.name_space, name.number));
}

Releases::RecordPtr Releases::Record(const ReleaseName& name) {
  const std::pair<std::string, uint64_t> key(name.name_space, name.number);
  if (const auto known = records_.find(key); known != records_.end()) return known->second.record;
  RecordPtr record = FreshRecord(name);
  if (record == nullptr) return nullptr;
  const size_t bytes = kPlaceBytes + key.first.size() + record->SpaceUsedLong();
  if (records_bytes_ + bytes > config_limits::kRecordBytesKept) {
    records_.clear();
    records_bytes_ = 0;
  }
  records_bytes_ += bytes;
  records_.emplace(key, KeptRecord{record, bytes});
  return record;
}

std::shared_ptr<const ConfigPart> Releases::Part(const std::string& name_space, uint64_t id) {
  std::weak_ptr<const ConfigPart>& known = parts_[{name_space, id}];
  if (std::shared_ptr<const ConfigPart> part = known.lock()) return part;
  std::shared_ptr<const ConfigPart> part = ReadPart(kernel_, storage::ConfigPartKey(name_space, id));
  known = part;
  if (parts_.size() > parts_to_sweep_) {
    std::erase_if(parts_, [](const auto& entry) { return entry.second.expired(); });
    parts_to_sweep_ = 2 * parts_.size() + 1024;
  }
  return part;
}

std::shared_ptr<const ReleaseContent> Releases::Content(const ReleaseName& name) {
  auto content = std::make_shared<ReleaseContent>();
  content->name_space = name.name_space;
  content->record = Record(name);
  if (content->record == nullptr) return nullptr;
  for (const internal::ConfigPartRef& ref : content->record->parts()) {
    content->parts.push_back(Part(name.name_space, ref.id()));
    if (content->parts.back() == nullptr) return nullptr;
  }
  Keep(content);
  return content;
}

// The next release shares most of its parts with this one, so an edit need not parse them again.
void Releases::Keep(const std::shared_ptr<const ReleaseContent>& content) {
  constexpr size_t kLeastBytes = 16 << 10, kMostBytes = 16 << 20;
  const size_t bytes = MemoryOf(*content);
  if (bytes < kLeastBytes) return;
  const auto known = std::ranges::find(kept_, content->record, &ReleaseContent::record);
  if (known != kept_.end()) return kept_.splice(kept_.begin(), kept_, known);
  kept_.push_front(content);
  for (kept_bytes_ += bytes; kept_bytes_ > kMostBytes; kept_.pop_back())
    kept_bytes_ -= MemoryOf(*kept_.back());
}

std::shared_ptr<const ReleaseContent> Releases::WithSchema(const ReleaseName& name) {
  const std::shared_ptr<const ReleaseContent> content = Content(name);
  if (content == nullptr || content->record->schema_part() == 0) return content;
  auto whole = std::make_shared<ReleaseContent>(*content);
  whole->schema = Part(name.name_space, content->record->schema_part());
  return whole->schema == nullptr ? nullptr : whole;
}

std::string Releases::SchemaOf(const std::string& name_space, const ConfigReleaseRecord& record) {
  if (record.schema_part() == 0) return {};
  const std::shared_ptr<const ConfigPart> part = Part(name_space, record.schema_part());
  return part == nullptr ? std::string() : part->schema();
}

void Releases::Forget() {
  records_.clear();
  records_bytes_ = 0;
  parts_.clear();
  kept_.clear();
  kept_bytes_ = 0;
}

void Releases::Forget(const std::string& name_space) {
  for (auto each = records_.lower_bound({name_space, 0});
       each != records_.end() && each->first.first == name_space; each = records_.erase(each))
    records_bytes_ -= each->second.bytes;
  kept_.remove_if([&](const auto& content) {
    if (content->name_space == name_space) kept_bytes_ -= MemoryOf(*content);
    return content->name_space == name_space;
  });
}

}  // namespace cairn::server
