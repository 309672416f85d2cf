#include "server/wire/http/message_writer.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <map>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "common/check.h"
#include "common/json_writer.h"
#include "google/protobuf/io/coded_stream.h"

namespace cairn::server {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
enum class WireType : uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

// What the descriptors say about one message, arranged for writing.
struct JsonLayout {
  struct Field {
    const ProtoField* descriptor;
    ProtoField::Type type;
    WireType wire_type;
    bool is_list, is_map, has_presence;
    std::string name;      // with its quotes and its colon
    std::string if_unset;  // The name and the default value, or empty if the field is left out.
    const JsonLayout* message = nullptr;
  };
  static constexpr uint16_t kUnknown = 0xffff;

  std::vector<Field> fields;     // in the order of the text
  std::vector<uint16_t> places;  // in `fields`, by field number
};

WireType WireTypeOf(const ProtoField& field) {
  switch (field.type()) {
    case ProtoField::TYPE_STRING:
    case ProtoField::TYPE_BYTES:
    case ProtoField::TYPE_MESSAGE:
      return WireType::kBytes;
    case ProtoField::TYPE_FIXED64:
    case ProtoField::TYPE_DOUBLE:
      return WireType::kFixed64;
    case ProtoField::TYPE_FIXED32:
      return WireType::kFixed32;
    default:
      return WireType::kVarint;
  }
}

// Uses 15 digits if they give the same number back.
void WriteDouble(double number, JsonWriter& json) {
  if (!std::isfinite(number)) {
    json.String(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
    return;
  }
  const std::string text = absl::StrFormat("%.15g", number);
  double read = 0;
  json.Raw(absl::SimpleAtod(text, &read) && read == number ? text : absl::StrFormat("%.17g", number));
}

// One occurrence of a field in the bytes.
struct WireValue {
  uint64_t number = 0;  // or the size of `bytes`
  const char* bytes = nullptr;
  uint32_t next = 0;  // the place of the field's next value, or 0

  std::string_view text() const { return {bytes, bytes == nullptr ? 0 : number}; }
};

JsonWriter& WriteScalar(const JsonLayout::Field& field, const WireValue& value, JsonWriter& json) {
  switch (field.type) {
    case ProtoField::TYPE_STRING:
      return json.String(value.text());
    case ProtoField::TYPE_BYTES:
      return json.Base64(value.text());
    case ProtoField::TYPE_BOOL:
      return json.Bool(value.number != 0);
    case ProtoField::TYPE_INT32:
      return json.Number(static_cast<int32_t>(value.number));
    case ProtoField::TYPE_UINT32:
    case ProtoField::TYPE_FIXED32:
      return json.Number(static_cast<uint32_t>(value.number));
    case ProtoField::TYPE_INT64:
      return json.QuotedNumber(static_cast<int64_t>(value.number));
    case ProtoField::TYPE_UINT64:
    case ProtoField::TYPE_FIXED64:
      return json.QuotedNumber(value.number);
    case ProtoField::TYPE_DOUBLE:
      WriteDouble(std::bit_cast<double>(value.number), json);
      return json;
    default:
      CAIRN_CHECK(field.type == ProtoField::TYPE_ENUM)
          << field.descriptor->full_name() << " has no JSON form";
      const auto number = static_cast<int32_t>(value.number);
      const auto* named = field.descriptor->enum_type()->FindValueByNumber(number);
      return named == nullptr ? json.Number(number) : json.String(named->name());
  }
}

class JsonLayouts {
 public:
  const JsonLayout& Of(const google::protobuf::Descriptor& type, JsonForm form) {
    const std::lock_guard lock(mutex_);
    return Make(type, form);
  }

 private:
  const JsonLayout& Make(const google::protobuf::Descriptor& type, JsonForm form)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto [known, is_new] = layouts_.try_emplace({&type, form});
    JsonLayout& layout = known->second;
    if (!is_new) return layout;
    for (int i = 0; i < type.field_count(); ++i) layout.fields.push_back(FieldOf(*type.field(i), form));
    // The printer of Protocol Buffers keeps the order of the file, but writes optional scalars last.
    std::ranges::sort(layout.fields, {}, [form](const JsonLayout::Field& field) {
      const bool by_number = form == JsonForm::kEtcd || (field.has_presence && field.message == nullptr);
      return std::tuple(by_number, by_number ? field.descriptor->number() : field.descriptor->index());
    });
    for (size_t place = 0; place < layout.fields.size(); ++place) {
      const auto number = static_cast<size_t>(layout.fields[place].descriptor->number());
      layout.places.resize(std::max(layout.places.size(), number + 1), JsonLayout::kUnknown);
      layout.places[number] = static_cast<uint16_t>(place);
    }
    return layout;
  }

  JsonLayout::Field FieldOf(const ProtoField& of, JsonForm form) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    JsonLayout::Field field{
        .descriptor = &of,
        .type = of.type(),
        .wire_type = WireTypeOf(of),
        .is_list = of.is_repeated(),
        .is_map = of.is_map(),
        .has_presence = of.has_presence(),
        .name = JsonWriter().Name(form == JsonForm::kEtcd ? of.name() : of.json_name()).Take(),
        .if_unset = ""};
    if (of.message_type() != nullptr) field.message = &Make(*of.message_type(), form);
    if (form == JsonForm::kEtcd || field.has_presence) return field;
    JsonWriter unset(JsonEscapes::kShort, field.name);
    field.if_unset =
        field.is_list ? unset.Take(field.is_map ? "{}" : "[]") : WriteScalar(field, {}, unset).Take();
    return field;
  }

  std::mutex mutex_;
  std::map<std::pair<const google::protobuf::Descriptor*, JsonForm>, JsonLayout> layouts_
      ABSL_GUARDED_BY(mutex_);
};

class MessageWriter {
 public:
  explicit MessageWriter(JsonWriter& json) : json_(json) {}

  bool Write(const JsonLayout& layout, std::string_view bytes) {
    const size_t values = values_.size(), chains = chains_.size();
    if (++depth_ > kMostDepth || !Read(layout, bytes)) return false;
    json_.BeginObject();
    for (size_t place = 0; place < layout.fields.size(); ++place) {
      if (!WriteField(layout.fields[place], chains_[chains + place])) return false;
    }
    json_.EndObject();
    values_.resize(values);
    chains_.resize(chains);
    --depth_;
    return true;
  }

 private:
  using Input = google::protobuf::io::CodedInputStream;
  // The values of one field, as places in `values_`. 0 means none.
  struct Chain {
    uint32_t first = 0, last = 0;
  };
  static constexpr int kMostDepth = 100;

  static Input InputOf(std::string_view bytes) {
    return Input(reinterpret_cast<const uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
  }

  static bool ReadValue(WireType type, std::string_view bytes, Input& input, WireValue* value) {
    uint32_t small = 0;
    switch (type) {
      case WireType::kVarint:
        return input.ReadVarint64(&value->number);
      case WireType::kFixed64:
        return input.ReadLittleEndian64(&value->number);
      case WireType::kFixed32:
        if (!input.ReadLittleEndian32(&small)) return false;
        value->number = small;
        return true;
      case WireType::kBytes:
        if (!input.ReadVarint32(&small)) return false;
        *value = {.number = small, .bytes = bytes.data() + input.CurrentPosition()};
        return input.Skip(static_cast<int>(small));
    }
    return false;
  }

  // Adds a chain for each of the layout's fields.
  bool Read(const JsonLayout& layout, std::string_view bytes) {
    const size_t chains = chains_.size();
    chains_.resize(chains + layout.fields.size());
    Input input = InputOf(bytes);
    while (!input.ExpectAtEnd()) {
      const uint32_t tag = input.ReadTag();
      const auto type = static_cast<WireType>(tag & 7);
      WireValue value;
      if (tag == 0 || !ReadValue(type, bytes, input, &value)) return false;
      const size_t place = tag >> 3 < layout.places.size() ? layout.places[tag >> 3] : JsonLayout::kUnknown;
      if (place == JsonLayout::kUnknown) continue;
      const JsonLayout::Field& field = layout.fields[place];
      if (type == field.wire_type) {
        Add(value, chains_[chains + place]);
      } else if (!field.is_list || type != WireType::kBytes ||
                 !ReadPacked(field, value.text(), chains_[chains + place])) {
        return false;
      }
    }
    return true;
  }

  bool ReadPacked(const JsonLayout::Field& field, std::string_view bytes, Chain& chain) {
    Input input = InputOf(bytes);
    while (!input.ExpectAtEnd()) {
      WireValue value;
      if (!ReadValue(field.wire_type, bytes, input, &value)) return false;
      Add(value, chain);
    }
    return true;
  }

  void Add(const WireValue& value, Chain& chain) {
    const auto place = static_cast<uint32_t>(values_.size());
    values_.push_back(value);
    (chain.last == 0 ? chain.first : values_[chain.last].next) = place;
    chain.last = place;
  }

  bool WriteField(const JsonLayout::Field& field, Chain chain) {
    if (chain.first == 0 || (!field.is_list && !field.has_presence && values_[chain.last].number == 0)) {
      if (!field.if_unset.empty()) json_.Raw(field.if_unset);
      return true;
    }
    json_.Open(field.name);
    if (field.is_list) return WriteList(field, chain.first);
    if (field.message == nullptr || chain.first == chain.last) return WriteValue(field, values_[chain.last]);
    // The parts of a message that occurs several times are merged.
    std::string whole;
    for (uint32_t at = chain.first; at != 0; at = values_[at].next) whole += values_[at].text();
    return Write(*field.message, whole);
  }

  bool WriteList(const JsonLayout::Field& field, uint32_t first) {
    field.is_map ? json_.BeginObject() : json_.BeginList();
    for (uint32_t at = first; at != 0; at = values_[at].next) {
      if (!(field.is_map ? WriteEntry(*field.message, values_[at].text()) : WriteValue(field, values_[at])))
        return false;
    }
    field.is_map ? json_.EndObject() : json_.EndList();
    return true;
  }

  bool WriteEntry(const JsonLayout& entry, std::string_view bytes) {
    const size_t values = values_.size(), chains = chains_.size();
    if (!Read(entry, bytes)) return false;
    const size_t key_at = entry.places[1], value_at = entry.places[2];
    const WireValue key = values_[chains_[chains + key_at].last],
                    value = values_[chains_[chains + value_at].last];
    values_.resize(values);
    chains_.resize(chains);
    if (entry.fields[key_at].type == ProtoField::TYPE_STRING) {
      json_.Name(key.text());
    } else {
      JsonWriter number;
      std::string name = WriteScalar(entry.fields[key_at], key, number).Take();
      std::erase(name, '"');
      json_.Name(name);
    }
    return WriteValue(entry.fields[value_at], value);
  }

  bool WriteValue(const JsonLayout::Field& field, WireValue value) {
    if (field.message != nullptr) return Write(*field.message, value.text());
    WriteScalar(field, value, json_);
    return true;
  }

  JsonWriter& json_;
  // Both are stacks, with a part for each message that is open. The first value stands for any default.
  std::vector<WireValue> values_ = std::vector<WireValue>(1);
  std::vector<Chain> chains_;
  int depth_ = 0;
};

}  // namespace

std::optional<std::string> WriteMessageJson(const google::protobuf::Descriptor& type, std::string_view bytes,
                                            JsonForm form, std::string before, std::string_view after) {
  static auto* const layouts = new JsonLayouts();  // Workers may still write while the program ends.
  JsonWriter json(form == JsonForm::kEtcd ? JsonEscapes::kNumeric : JsonEscapes::kProtobuf,
                  std::move(before));
  if (!MessageWriter(json).Write(layouts->Of(type, form), bytes)) return std::nullopt;
  return json.Take(after);
}

}  // namespace cairn::server
