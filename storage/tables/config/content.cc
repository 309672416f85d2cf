#include "storage/tables/config/content.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "google/protobuf/io/coded_stream.h"
#include "storage/tables/config/limits.h"

namespace cairn::storage {

using cairn::internal::ConfigPart;
using cairn::internal::ConfigPartRef;

size_t BytesOf(const ConfigItem& item) {
  return item.key().size() + item.value().size() + item.ciphertext().size();
}

bool SameItem(const ConfigItem& a, const ConfigItem& b) {
  // Only items from level 3 on have literal dots, so this changes the effect of no older entry.
  return a.format() == b.format() && a.hidden() == b.hidden() && a.value() == b.value() &&
         a.secret() == b.secret() && a.ciphertext() == b.ciphertext() &&
         std::ranges::equal(a.literal_dots(), b.literal_dots());
}

uint64_t SecretKeyIdOf(const ConfigItem& secret) {
  uint64_t id = 0;
  for (const unsigned char byte : std::string_view(secret.ciphertext()).substr(0, kSecretKeyIdBytes))
    id = id << 8 | byte;
  return id;
}

ConfigPart ParsePart(const std::string& part) {
  ConfigPart parsed;
  CAIRN_CHECK(parsed.ParseFromString(part)) << "a stored part of a configuration does not parse";
  return parsed;
}

namespace {

// A serialized item. Most items of an edited part only move to the new part, so they are never parsed.
struct PartItem {
  ConfigItem Parsed() const {
    ConfigItem item;
    CAIRN_CHECK(item.ParseFromArray(wire.data(), static_cast<int>(wire.size())))
        << "a stored item does not parse";
    return item;
  }

  std::string_view wire, key = {};
  size_t bytes = 0;  // as BytesOf()
  bool is_secret = false;
};

// Reads the fields of a part or an item, which have only varints and fields with a length.
class PartFields {
 public:
  explicit PartFields(std::string_view message)
      : message_(message),
        input_(reinterpret_cast<const uint8_t*>(message.data()), static_cast<int>(message.size())) {}

  bool Next() {
    if (input_.ExpectAtEnd()) return false;
    tag_ = input_.ReadTag();
    const bool is_known = tag_ != 0 && (tag_ & 5) == 0 && input_.ReadVarint64(&number_);
    bytes_ = message_.substr(static_cast<size_t>(input_.CurrentPosition()), (tag_ & 2) != 0 ? number_ : 0);
    CAIRN_CHECK(is_known && ((tag_ & 2) == 0 || bytes_.size() == number_)) << "a stored part does not parse";
    return input_.Skip(static_cast<int>(bytes_.size()));
  }
  int field() const { return static_cast<int>(tag_ >> 3); }
  uint64_t number() const { return number_; }
  std::string_view bytes() const { return bytes_; }

 private:
  const std::string_view message_;
  google::protobuf::io::CodedInputStream input_;
  uint32_t tag_ = 0;
  uint64_t number_ = 0;
  std::string_view bytes_;
};

void AppendToPart(std::string_view item, std::string* part) {
  std::array<uint8_t, 6> head = {ConfigPart::kItemsFieldNumber << 3 | 2};
  const uint8_t* end = google::protobuf::io::CodedOutputStream::WriteVarint32ToArray(
      static_cast<uint32_t>(item.size()), &head[1]);
  part->append(reinterpret_cast<const char*>(head.data()), static_cast<size_t>(end - head.data()))
      .append(item);
}

PartItem PartItemOf(std::string_view wire) {
  PartItem item{wire};
  for (PartFields fields(wire); fields.Next();) {
    const int field = fields.field();
    if (field == ConfigItem::kKeyFieldNumber) item.key = fields.bytes();
    if (field == ConfigItem::kSecretFieldNumber) item.is_secret = fields.number() != 0;
    if (field == ConfigItem::kKeyFieldNumber || field == ConfigItem::kValueFieldNumber ||
        field == ConfigItem::kCiphertextFieldNumber)
      item.bytes += fields.bytes().size();
  }
  return item;
}

class PartsEditor {
 public:
  PartsEditor(const ConfigEdits& edits, uint64_t release, const LoadPart& load, const StorePart& store)
      : edits_(edits), release_(release), load_(load), store_(store), next_(edits.items.begin()) {}

  ConfigParts Run(const std::vector<ConfigPartRef>& base) {
    if (edits_.makes_small_parts) part_bytes_ = SmallPartBytesOf(base);
    for (size_t i = 0; i < base.size(); ++i) {
      // A part holds the keys up to the next one's first; the first part also those before.
      const std::string* end = i + 1 < base.size() ? &base[i + 1].first_key() : nullptr;
      if (Touches(end) || IsSmallBehindSmall(base[i])) {
        Merge(base[i], end);
      } else {
        Flush();
        result_.refs.push_back(base[i]);
      }
    }
    AddUntil(nullptr);
    Flush();
    return std::move(result_);
  }

 private:
  size_t SmallPartBytesOf(const std::vector<ConfigPartRef>& base) const {
    size_t bytes = 0;
    for (const ConfigPartRef& ref : base) bytes += ref.bytes();
    for (const auto& [key, edit] : edits_.items) bytes += edit.item == nullptr ? 0 : BytesOf(*edit.item);
    return std::clamp(bytes / config_limits::kPartsOfRelease, config_limits::kLeastPartBytes,
                      config_limits::kPartBytes);
  }

  bool Before(const std::string* end) const {
    return next_ != edits_.items.end() && (end == nullptr || next_->first < *end);
  }
  bool Touches(const std::string* end) const { return edits_.clear || Before(end); }
  bool IsSmallBehindSmall(const ConfigPartRef& ref) const {
    return changed_ && pending_bytes_ > 0 &&
           pending_bytes_ < part_bytes_ / config_limits::kJoinedPartsShare &&
           ref.bytes() < part_bytes_ / config_limits::kJoinedPartsShare;
  }

  // Edits of keys that the base has not, before `end`.
  void AddUntil(const std::string* end) {
    for (; Before(end); ++next_) AddNew();
  }
  void AddNew() {
    if (next_->second.item == nullptr) return;
    changed_ = true;
    AppendEdited(*next_->second.item);
  }
  void AppendEdited(ConfigItem item) {
    if (!edits_.keeps_releases) item.set_release(release_);
    item.clear_from();
    Append(PartItemOf(*held_.emplace_back(std::make_shared<const std::string>(item.SerializeAsString()))));
  }
  void Append(const PartItem& item) {
    pending_.push_back(item);
    pending_bytes_ += item.bytes;
  }

  void Merge(const ConfigPartRef& ref, const std::string* end) {
    const bool alone = pending_.empty();
    pending_.reserve(std::max(pending_.capacity(), size_t{ref.items()} + 1));
    for (PartFields items(*held_.emplace_back(load_(ref.id()))); items.Next();) {
      const PartItem item = PartItemOf(items.bytes());
      for (; next_ != edits_.items.end() && next_->first < item.key; ++next_) AddNew();
      if (next_ != edits_.items.end() && next_->first == item.key) {
        const ConfigItem* edited = next_->second.item;
        ++next_;
        if (edited == nullptr) {
          changed_ = true;
        } else if (SameItem(*edited, item.Parsed())) {
          Append(item);
        } else {
          changed_ = true;
          AppendEdited(*edited);
        }
      } else if (edits_.clear) {
        changed_ = true;
      } else {
        Append(item);
      }
    }
    AddUntil(end);
    if (changed_ || !alone) return;
    // Nothing came of the edits: the part stays.
    result_.refs.push_back(ref);
    Clear();
  }

  // What is pending becomes parts.
  void Flush() {
    if (changed_) result_.changed = true;
    size_t first = 0, bytes = 0;
    for (size_t at = 0; at < pending_.size(); ++at) {
      if (bytes > 0 && bytes + pending_[at].bytes > part_bytes_) {
        Store(std::span(pending_).subspan(first, at - first), std::exchange(bytes, 0));
        first = at;
      }
      bytes += pending_[at].bytes;
    }
    if (bytes > 0) Store(std::span(pending_).subspan(first), bytes);
    Clear();
  }
  void Store(std::span<const PartItem> items, size_t bytes) {
    constexpr size_t kBytesAroundItem = 12;
    std::string part;
    part.reserve(bytes + items.size() * kBytesAroundItem);
    std::set<uint64_t> keys;
    for (const PartItem& item : items) {
      AppendToPart(item.wire, &part);
      if (item.is_secret) keys.insert(SecretKeyIdOf(item.Parsed()));
    }
    ConfigPartRef& ref = result_.refs.emplace_back();
    ref.set_id(store_(std::move(part)));
    ref.set_first_key(std::string(items.front().key));
    ref.set_items(static_cast<uint32_t>(items.size()));
    ref.set_bytes(static_cast<uint32_t>(bytes));
    ref.mutable_secret_keys()->Add(keys.begin(), keys.end());
  }
  void Clear() {
    pending_.clear();
    held_.clear();
    pending_bytes_ = 0;
    changed_ = false;
  }

  const ConfigEdits& edits_;
  const uint64_t release_;
  const LoadPart& load_;
  const StorePart& store_;
  std::map<std::string, ConfigEdits::Edit, std::less<>>::const_iterator next_;
  std::vector<PartItem> pending_;
  std::vector<std::shared_ptr<const std::string>> held_;  // the bytes of the pending items
  size_t pending_bytes_ = 0;
  size_t part_bytes_ = config_limits::kPartBytes;
  bool changed_ = false;  // pending differs from what the base has there
  ConfigParts result_;
};

}  // namespace

ConfigParts EditParts(const std::vector<ConfigPartRef>& base, const ConfigEdits& edits, uint64_t release,
                      const LoadPart& load, const StorePart& store) {
  return PartsEditor(edits, release, load, store).Run(base);
}

}  // namespace cairn::storage
