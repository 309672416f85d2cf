#include "server/wire/http/message_json.h"

#include <array>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/util/json_util.h"
#include "server/wire/rpc/request_shape.h"

namespace cairn::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

absl::Status BadValue(const std::string& name, const std::string& value, const std::string& wanted) {
  return absl::InvalidArgumentError(absl::StrCat("?", name, "=", value, ": ", wanted));
}

const FieldDescriptor* FieldNamed(const Message& message, const std::string& name) {
  const google::protobuf::Descriptor* type = message.GetDescriptor();
  if (const FieldDescriptor* field = type->FindFieldByName(name)) return field;
  return type->FindFieldByCamelcaseName(name);
}

absl::Status SetMapEntry(const FieldDescriptor* field, const std::string& value, Message* message) {
  const size_t colon = value.find(':');
  if (colon == std::string::npos) return BadValue(field->name(), value, "write it as KEY:VALUE");
  Message* entry = message->GetReflection()->AddMessage(message, field);
  const google::protobuf::Descriptor* type = entry->GetDescriptor();
  entry->GetReflection()->SetString(entry, type->map_key(), value.substr(0, colon));
  entry->GetReflection()->SetString(entry, type->map_value(), value.substr(colon + 1));
  return absl::OkStatus();
}

absl::Status SetField(const FieldDescriptor* field, const std::string& value, Message* message) {
  const Reflection& reflection = *message->GetReflection();
  if (field->is_map()) return SetMapEntry(field, value, message);
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      if (field->is_repeated()) {
        reflection.AddString(message, field, value);
      } else {
        reflection.SetString(message, field, value);
      }
      return absl::OkStatus();
    case FieldDescriptor::CPPTYPE_BOOL: {
      bool on = true;
      if (!value.empty() && !absl::SimpleAtob(value, &on)) {
        return BadValue(field->name(), value, "true or false is wanted");
      }
      reflection.SetBool(message, field, on);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_UINT32: {
      uint32_t number = 0;
      if (!absl::SimpleAtoi(value, &number))
        return BadValue(field->name(), value, "a whole number is wanted");
      reflection.SetUInt32(message, field, number);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_UINT64: {
      uint64_t number = 0;
      if (!absl::SimpleAtoi(value, &number))
        return BadValue(field->name(), value, "a whole number is wanted");
      reflection.SetUInt64(message, field, number);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_INT64: {
      int64_t number = 0;
      if (!absl::SimpleAtoi(value, &number))
        return BadValue(field->name(), value, "a whole number is wanted");
      reflection.SetInt64(message, field, number);
      return absl::OkStatus();
    }
    case FieldDescriptor::CPPTYPE_ENUM: {
      const google::protobuf::EnumValueDescriptor* named = field->enum_type()->FindValueByName(value);
      if (named == nullptr) {
        return BadValue(field->name(), value,
                        absl::StrCat("a name like ", field->enum_type()->value(1)->name(), " is wanted"));
      }
      reflection.SetEnum(message, field, named);
      return absl::OkStatus();
    }
    default:
      return BadValue(field->name(), value, "it cannot be given in a query");
  }
}

// The message that has the field: the request itself, or one of those that stand beside its fields.
Message* OwnerOf(const std::string& name, Message* message, const FieldDescriptor** field) {
  *field = FieldNamed(*message, name);
  if (*field != nullptr && (*field)->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) return message;
  for (const char* part : {"selector", "read", "client"}) {
    const FieldDescriptor* inner = message->GetDescriptor()->FindFieldByName(part);
    if (inner == nullptr) continue;
    Message* owner = message->GetReflection()->MutableMessage(message, inner);
    *field = FieldNamed(*owner, name);
    if (*field != nullptr) return owner;
  }
  return nullptr;
}

// Protocol Buffers bounds how deep objects nest, not lists, and walks up all levels for each object that
// ends.
constexpr size_t kMostLevels = 50;
constexpr rpc::ShapeLimits kJsonShapeLimits = {.list_entries = 50'000, .messages = 200'000};

// Returns the offset of the quote that ends the string at `begin`.
size_t EndOfQuoted(std::string_view json, size_t begin) {
  size_t at = begin + 1;
  while (at < json.size() && json[at] != json[begin]) at += json[at] == '\\' ? 2 : 1;
  return at;
}

// Counts like rpc::CheckShape.
absl::Status CheckJsonShape(std::string_view json) {
  struct Level {
    bool is_list;
    size_t object;  // an index of `entries`
  };
  std::vector<Level> open = {{.is_list = false, .object = 0}};
  std::array<size_t, kMostLevels + 1> entries{};
  size_t messages = 0;
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '"' || c == '\'') {
      at = EndOfQuoted(json, at);
    } else if (c == '[' || c == '{') {
      if (open.size() > kMostLevels) {
        return absl::InvalidArgumentError(absl::StrCat("the body nests more than ", kMostLevels, " deep"));
      }
      if (c == '{' && ++messages > kJsonShapeLimits.messages)
        return rpc::TooManyMessages(kJsonShapeLimits.messages);
      const bool begins_object = c == '{' && open.back().is_list;
      if (begins_object) entries.at(open.size()) = 0;
      open.push_back({.is_list = c == '[', .object = begins_object ? open.size() : open.back().object});
    } else if ((c == ']' || c == '}') && open.size() > 1) {
      open.pop_back();
    } else if (c == ',' && ++entries.at(open.back().object) >= kJsonShapeLimits.list_entries) {
      return rpc::TooManyListEntries(kJsonShapeLimits.list_entries);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status FromJson(const std::string& json, Message* message) {
  if (absl::Status shape = CheckJsonShape(json); !shape.ok()) return shape;
  const auto status = google::protobuf::util::JsonStringToMessage(json, message);
  if (status.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the body is no ", message->GetDescriptor()->name(),
                                                 " in JSON: ", std::string(status.message())));
}

absl::Status FromQuery(const HttpRequest& request, Message* message) {
  std::vector<std::string> seen;
  for (const auto& [name, value] : request.query) {
    const FieldDescriptor* field = nullptr;
    Message* owner = OwnerOf(name, message, &field);
    if (owner == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat("?", name, ": there is no such parameter here"));
    }
    if (!field->is_repeated()) {
      for (const std::string& before : seen) {
        if (before == name) return absl::InvalidArgumentError(absl::StrCat("?", name, " stands there twice"));
      }
      seen.push_back(name);
    }
    if (absl::Status status = SetField(field, value, owner); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::server
