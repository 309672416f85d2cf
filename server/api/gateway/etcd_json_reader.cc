#include "server/api/gateway/etcd_json_reader.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/message_text.h"
#include "google/protobuf/descriptor.h"
#include "nlohmann/json.hpp"
#include "proto/etcd/rpc.pb.h"
#include "proto/parse.h"

namespace cairn::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Counts objects and lists, also in unknown fields. One nested transaction takes three levels.
constexpr int kMaxJsonDepth = 100;

// Returns the size of `text` if the string has no end. A value can be long, so it looks only at the quotes.
size_t ClosingQuoteOf(std::string_view text, size_t opening) {
  for (size_t at = text.find('"', opening + 1); at != std::string_view::npos; at = text.find('"', at + 1)) {
    const size_t backslashes = at - 1 - text.find_last_not_of('\\', at - 1);
    if (backslashes % 2 == 0) return at;
  }
  return text.size();
}

// Returns the length of the object at the start of `text`. If the object is cut off, the parser reports that.
absl::StatusOr<size_t> LengthOfObject(std::string_view text) {
  if (!text.starts_with('{')) return absl::InvalidArgumentError("the body must be a JSON object");
  int depth = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      at = ClosingQuoteOf(text, at);
    } else if (c == '{' || c == '[') {
      if (++depth > kMaxJsonDepth)
        return absl::InvalidArgumentError(absl::StrCat("the body nests more than ", kMaxJsonDepth, " deep"));
    } else if (c == '}' || c == ']') {
      if (--depth == 0) return at + 1;
    }
  }
  return text.size();
}

void SkipJsonSpace(std::string_view* text) {
  text->remove_prefix(std::min(text->find_first_not_of(" \t\r\n"), text->size()));
}

const FieldDescriptor* FieldOfJsonKey(const google::protobuf::Descriptor& type, const std::string& key) {
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->name() == key || type.field(i)->json_name() == key) return type.field(i);
  }
  return nullptr;
}

bool DecodeJsonBytes(const std::string& text, std::string* bytes) {
  // Abseil would skip a space, which is more likely a damaged "+", and would take a dot for padding.
  // It skips line ends too, which are allowed.
  for (const char refused : {' ', '\t', '\v', '\f', '.', '\0'}) {
    if (text.find(refused) != std::string::npos) return false;
  }
  return absl::Base64Unescape(text, bytes) || absl::WebSafeBase64Unescape(text, bytes);
}

std::string WantedInJson(const FieldDescriptor& field) {
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return "an object";
    case FieldDescriptor::CPPTYPE_STRING:
      return field.type() == FieldDescriptor::TYPE_BYTES ? "a string in base64" : "a string";
    case FieldDescriptor::CPPTYPE_BOOL:
      return "true or false";
    case FieldDescriptor::CPPTYPE_ENUM: {
      std::string names = "one of ";
      for (int i = 0; i < field.enum_type()->value_count(); ++i)
        absl::StrAppend(&names, i == 0 ? "" : ", ", field.enum_type()->value(i)->name());
      return names;
    }
    default:
      return absl::StrCat("a whole number of type ", field.type_name());
  }
}

// Adds `value` to a list, or sets a single field. `set` and `add` are methods of protobuf's Reflection.
template <typename Value>
using ReflectionSetter = void (google::protobuf::Reflection::*)(Message*, const FieldDescriptor*,
                                                                Value) const;

template <typename Value>
bool StoreJsonValue(Message* message, const FieldDescriptor* field, ReflectionSetter<Value> set,
                    ReflectionSetter<Value> add, Value value) {
  (message->GetReflection()->*(field->is_repeated() ? add : set))(message, field, std::move(value));
  return true;
}

// `text` is the content of a JSON string, or else a number or a truth value. Returns false if it does not
// fit.
bool SetFromJsonText(Message* message, const FieldDescriptor* field, const std::string& text,
                     bool is_string) {
  using Access = google::protobuf::Reflection;
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING: {
      std::string value;
      if (!is_string) return false;
      if (field->type() == FieldDescriptor::TYPE_STRING) {
        value = text;
      } else if (!DecodeJsonBytes(text, &value)) {
        return false;
      }
      return StoreJsonValue<std::string>(message, field, &Access::SetString, &Access::AddString,
                                         std::move(value));
    }
    case FieldDescriptor::CPPTYPE_INT64: {
      int64_t value = 0;
      return absl::SimpleAtoi(text, &value) &&
             StoreJsonValue<int64_t>(message, field, &Access::SetInt64, &Access::AddInt64, value);
    }
    case FieldDescriptor::CPPTYPE_UINT64: {
      uint64_t value = 0;
      return absl::SimpleAtoi(text, &value) &&
             StoreJsonValue<uint64_t>(message, field, &Access::SetUInt64, &Access::AddUInt64, value);
    }
    case FieldDescriptor::CPPTYPE_BOOL: {
      bool value = false;
      return (is_string || text == "true" || text == "false") && absl::SimpleAtob(text, &value) &&
             StoreJsonValue<bool>(message, field, &Access::SetBool, &Access::AddBool, value);
    }
    case FieldDescriptor::CPPTYPE_ENUM: {
      // The handler judges an unknown number, as it does over gRPC.
      const auto* named = field->enum_type()->FindValueByName(text);
      int value = named == nullptr ? 0 : named->number();
      return (named != nullptr || absl::SimpleAtoi(text, &value)) &&
             StoreJsonValue<int>(message, field, &Access::SetEnumValue, &Access::AddEnumValue, value);
    }
    default:  // etcd's requests have no other type of scalar.
      return false;
  }
}

// Fills a message from the parser's events. A method returns false after it has set error().
class EtcdJsonReader final : public nlohmann::json::json_sax_t {
 public:
  explicit EtcdJsonReader(Message* root) : root_(root) {}

  const std::string& error() const { return error_; }

  bool null() override { return true; }
  bool boolean(bool value) override { return SetScalar(value ? "true" : "false", false); }
  bool number_integer(int64_t value) override { return SetScalar(absl::StrCat(value), false); }
  bool number_unsigned(uint64_t value) override { return SetScalar(absl::StrCat(value), false); }
  bool number_float(double value, const std::string& text) override {
    // The parser also reports an integer below the range of int64 here, rounded into that range.
    const bool is_whole = std::trunc(value) == value && text.find_first_of(".eE") != std::string::npos;
    return SetScalar(is_whole ? absl::StrFormat("%.0f", value) : text, false);
  }
  bool string(std::string& text) override { return SetScalar(text, true); }
  bool binary(binary_t& /*bytes*/) override { return false; }  // JSON has no such value.

  bool start_object(size_t /*size*/) override {
    if (open_.empty()) return Enter(root_);
    const auto [message, field] = open_.back();
    if (field == nullptr) return Enter(nullptr);
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) return RefuseValue("an object");
    if (std::cmp_greater(open_.size(), kMaxRequestDepth)) {
      error_ = absl::StrCat("its objects nest more than ", kMaxRequestDepth, " deep");
      return false;
    }
    const google::protobuf::Reflection& access = *message->GetReflection();
    return Enter(field->is_repeated() ? access.AddMessage(message, field)
                                      : access.MutableMessage(message, field));
  }

  bool key(std::string& name) override {
    Object& object = open_.back();
    if (object.message != nullptr) object.field = FieldOfJsonKey(*object.message->GetDescriptor(), name);
    return true;
  }

  bool end_object() override {
    if (IsCompare(open_.back().message)) ChooseOperand(open_.back().message);
    open_.pop_back();
    return true;
  }

  bool start_array(size_t /*size*/) override {
    const FieldDescriptor* field = open_.back().field;
    return field == nullptr || field->is_repeated() || RefuseValue("a list");
  }
  bool end_array() override { return true; }

  bool parse_error(size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    // The parser's own text quotes the request, which may hold a password.
    error_ = absl::StrCat("it is not JSON in UTF-8 at byte ", position);
    return false;
  }

 private:
  struct Object {
    Message* message;              // null within an unknown field
    const FieldDescriptor* field;  // of the last key; null for an unknown key
  };

  static bool IsCompare(const Message* message) {
    return message != nullptr && message->GetDescriptor() == etcdserverpb::Compare::descriptor();
  }

  bool Enter(Message* message) {
    open_.push_back({.message = message, .field = nullptr});
    return true;
  }

  bool SetScalar(const std::string& text, bool is_string) {
    const auto [message, field] = open_.back();
    if (field == nullptr) return true;
    if (IsCompare(message) && field->containing_oneof() != nullptr)
      SetFromJsonText(&operands_.at(static_cast<size_t>(field->index_in_oneof())), field, text, is_string);
    if (SetFromJsonText(message, field, text, is_string)) return true;
    return RefuseValue(field->cpp_type() == FieldDescriptor::CPPTYPE_ENUM ? QuotedInMessage(text)
                                                                          : "this value");
  }

  void ChooseOperand(Message* compare) {
    const FieldDescriptor* field =
        compare->GetDescriptor()->FindFieldByNumber(etcdserverpb::Compare::kTargetFieldNumber);
    const auto target = static_cast<size_t>(compare->GetReflection()->GetEnumValue(*compare, field));
    if (target < operands_.size()) compare->MergeFrom(operands_.at(target));
    for (etcdserverpb::Compare& operand : operands_) operand.Clear();
  }

  bool RefuseValue(const std::string& given) {
    const FieldDescriptor& field = *open_.back().field;
    error_ = absl::StrCat("field \"", field.name(), "\" cannot be ", given, ": give ", WantedInJson(field));
    return false;
  }

  Message* const root_;
  std::vector<Object> open_;
  // The operands that the open comparison has been given. Targets and operands have the same order.
  std::array<etcdserverpb::Compare, etcdserverpb::Compare::CompareTarget_ARRAYSIZE> operands_;
  std::string error_;
};

}  // namespace

absl::Status TakeEtcdJson(std::string_view* text, Message* message) {
  SkipJsonSpace(text);
  const absl::StatusOr<size_t> length = LengthOfObject(*text);
  if (!length.ok()) return length.status();
  const std::string_view object = text->substr(0, *length);
  text->remove_prefix(*length);
  SkipJsonSpace(text);
  EtcdJsonReader reader(message);
  if (nlohmann::json::sax_parse(object.begin(), object.end(), &reader)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the body is not a valid ", message->GetDescriptor()->name(), ": ", reader.error()));
}

}  // namespace cairn::server
