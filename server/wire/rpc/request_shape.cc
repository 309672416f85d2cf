#include "server/wire/rpc/request_shape.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "proto/parse.h"

namespace cairn::rpc {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

class FieldCounter {
 public:
  enum class Result : uint8_t { kFits, kMalformed, kTooManyEntries, kTooManyMessages, kTooManyFields };

  FieldCounter(std::string_view bytes, const ShapeLimits& limits, size_t max_fields)
      : bytes_(bytes),
        in_(reinterpret_cast<const uint8_t*>(bytes.data()), static_cast<int>(bytes.size())),
        limits_(limits),
        max_fields_(max_fields) {}

  Result Run(const Descriptor& type) {
    size_t entries = 0;
    return CountMessage(type, bytes_.size(), 0, &entries);
  }

 private:
  size_t Offset() const { return static_cast<size_t>(in_.CurrentPosition()); }

  // `entries` belongs to the object that the message is part of.
  Result CountMessage(const Descriptor& type, size_t end, int depth, size_t* entries) {
    if (depth > kMaxRequestDepth) return Result::kMalformed;
    if (++messages_ > limits_.messages) return Result::kTooManyMessages;
    int open_groups = 0;  // No request has a group, so the fields within one are unknown.
    while (Offset() < end) {
      if (const Result counted = Count(1, entries); counted != Result::kFits) return counted;
      const uint32_t tag = in_.ReadTag();
      const WireFormatLite::WireType wire_type = WireFormatLite::GetTagWireType(tag);
      if (wire_type == WireFormatLite::WIRETYPE_START_GROUP) {
        ++open_groups;
      } else if (wire_type == WireFormatLite::WIRETYPE_END_GROUP) {
        if (--open_groups < 0) return Result::kMalformed;
      } else if (wire_type == WireFormatLite::WIRETYPE_LENGTH_DELIMITED) {
        const FieldDescriptor* field =
            open_groups > 0 ? nullptr : type.FindFieldByNumber(WireFormatLite::GetTagFieldNumber(tag));
        if (const Result inner = CountContent(field, end, depth, entries); inner != Result::kFits)
          return inner;
      } else if (!WireFormatLite::SkipField(&in_, tag)) {
        return Result::kMalformed;
      }
    }
    return Offset() == end ? Result::kFits : Result::kMalformed;
  }

  // Reads a field that has a length. `field` is null if it is unknown.
  Result CountContent(const FieldDescriptor* field, size_t end, int depth, size_t* entries) {
    uint32_t length = 0;
    if (!in_.ReadVarint32(&length) || Offset() + length > end) return Result::kMalformed;
    if (field != nullptr && field->type() == FieldDescriptor::TYPE_MESSAGE) {
      size_t own_entries = 0;
      return CountMessage(*field->message_type(), Offset() + length, depth + 1,
                          field->is_repeated() ? &own_entries : entries);
    }
    const std::string_view content = bytes_.substr(Offset(), length);
    in_.Skip(static_cast<int>(length));
    if (field == nullptr || !field->is_packable()) return Result::kFits;
    const auto ends_number = [](char byte) { return (static_cast<unsigned char>(byte) & 0x80U) == 0; };
    return Count(static_cast<size_t>(std::ranges::count_if(content, ends_number)), entries);
  }

  Result Count(size_t fields, size_t* entries) {
    *entries += fields;
    fields_ += fields;
    if (*entries > limits_.list_entries) return Result::kTooManyEntries;
    return fields_ > max_fields_ ? Result::kTooManyFields : Result::kFits;
  }

  const std::string_view bytes_;
  google::protobuf::io::CodedInputStream in_;
  const ShapeLimits limits_;
  const size_t max_fields_;
  size_t fields_ = 0;
  size_t messages_ = 0;
};

}  // namespace

bool HasFewFields(std::string_view bytes, const Descriptor& type) {
  constexpr size_t kFewFields = 10'000;
  return FieldCounter(bytes, {kFewFields, kFewFields}, kFewFields).Run(type) == FieldCounter::Result::kFits;
}

absl::Status CheckShape(std::string_view bytes, const Descriptor& type, const ShapeLimits& limits) {
  switch (FieldCounter(bytes, limits, SIZE_MAX).Run(type)) {
    case FieldCounter::Result::kFits:
      return absl::OkStatus();
    case FieldCounter::Result::kTooManyEntries:
      return TooManyListEntries(limits.list_entries);
    case FieldCounter::Result::kTooManyMessages:
      return TooManyMessages(limits.messages);
    default:
      return Unparsable(type);
  }
}

absl::Status TooManyListEntries(size_t limit) {
  return absl::InvalidArgumentError(absl::StrCat("cairn: an object in the request has more than ", limit,
                                                 " fields and list entries: split the request"));
}

absl::Status TooManyMessages(size_t limit) {
  return absl::InvalidArgumentError(
      absl::StrCat("cairn: the request has more than ", limit, " objects: split the request"));
}

absl::Status Unparsable(const Descriptor& type) {
  return absl::InternalError(absl::StrCat("grpc: error unmarshalling request: the bytes are no valid ",
                                          type.full_name(), ", or nest more than ", kMaxRequestDepth,
                                          " levels"));
}

}  // namespace cairn::rpc
