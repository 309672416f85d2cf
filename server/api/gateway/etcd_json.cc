#include "server/api/gateway/etcd_json.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/escapes.h"
#include "google/protobuf/descriptor.h"

namespace cairn::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// `index` counts only for a repeated field.
void AppendValue(const Message& message, const FieldDescriptor* field, int index, std::string* out) {
  const google::protobuf::Reflection& get = *message.GetReflection();
  const bool list = field->is_repeated();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return AppendEtcdJson(
          list ? get.GetRepeatedMessage(message, field, index) : get.GetMessage(message, field), out);
    case FieldDescriptor::CPPTYPE_STRING: {
      std::string scratch;
      const std::string& value = list ? get.GetRepeatedStringReference(message, field, index, &scratch)
                                      : get.GetStringReference(message, field, &scratch);
      if (field->type() == FieldDescriptor::TYPE_STRING) return AppendJsonString(value, out);
      return absl::StrAppend(out, "\"", absl::Base64Escape(value), "\"");
    }
    case FieldDescriptor::CPPTYPE_INT64:
      return absl::StrAppend(
          out, "\"", list ? get.GetRepeatedInt64(message, field, index) : get.GetInt64(message, field), "\"");
    case FieldDescriptor::CPPTYPE_UINT64:
      return absl::StrAppend(
          out, "\"", list ? get.GetRepeatedUInt64(message, field, index) : get.GetUInt64(message, field),
          "\"");
    case FieldDescriptor::CPPTYPE_UINT32:
      return absl::StrAppend(
          out, list ? get.GetRepeatedUInt32(message, field, index) : get.GetUInt32(message, field));
    case FieldDescriptor::CPPTYPE_BOOL:
      return absl::StrAppend(
          out, (list ? get.GetRepeatedBool(message, field, index) : get.GetBool(message, field)) ? "true"
                                                                                                 : "false");
    case FieldDescriptor::CPPTYPE_ENUM: {
      const int number =
          list ? get.GetRepeatedEnumValue(message, field, index) : get.GetEnumValue(message, field);
      const auto* named = field->enum_type()->FindValueByNumber(number);
      return named == nullptr ? absl::StrAppend(out, number) : AppendJsonString(named->name(), out);
    }
    default:
      CAIRN_CHECK(false) << field->full_name() << " has a type that etcd's messages do not use";
  }
}

}  // namespace

// Protobuf's own printer resolves the types again for each message, which every event of every watch would
// pay for.
void AppendEtcdJson(const Message& message, std::string* out) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  out->push_back('{');
  for (const FieldDescriptor* field : fields) {
    absl::StrAppend(out, field == fields.front() ? "\"" : ",\"", field->name(), "\":");
    if (!field->is_repeated()) {
      AppendValue(message, field, 0, out);
      continue;
    }
    const int size = message.GetReflection()->FieldSize(message, field);
    for (int i = 0; i < size; ++i) {
      out->push_back(i == 0 ? '[' : ',');
      AppendValue(message, field, i, out);
    }
    out->push_back(']');
  }
  out->push_back('}');
}

}  // namespace cairn::server
