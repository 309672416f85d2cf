#include "storage/tables/shared/command_level.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "proto/internal/options.pb.h"

namespace cairn::storage {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

Level LevelOfOption(uint32_t option) { return static_cast<Level>(std::max(option, 1U)); }

bool HasLevelOption(const FieldDescriptor& field) {
  if (field.options().HasExtension(internal::since)) return true;
  const google::protobuf::EnumDescriptor* values = field.enum_type();
  for (int i = 0; values != nullptr && i < values->value_count(); ++i) {
    if (values->value(i)->options().HasExtension(internal::value_since)) return true;
  }
  return false;
}

std::vector<const FieldDescriptor*> FieldsReachableFrom(const Descriptor& root) {
  std::vector<const FieldDescriptor*> fields;
  absl::flat_hash_set<const Descriptor*> seen = {&root};
  for (std::vector<const Descriptor*> open = {&root}; !open.empty();) {
    const Descriptor& type = *open.back();
    open.pop_back();
    for (int i = 0; i < type.field_count(); ++i) {
      fields.push_back(type.field(i));
      const Descriptor* inner = type.field(i)->message_type();
      if (inner != nullptr && seen.insert(inner).second) open.push_back(inner);
    }
  }
  return fields;
}

}  // namespace

CommandLevels::CommandLevels(const Descriptor& type) {
  std::vector<const Field*> ungated = FieldsReachableFrom(type);
  // Types can be recursive, so the search repeats until it finds no more fields.
  const auto move_if_gated = [this](const Field* field) {
    if (!HasLevelOption(*field) && !gated_.contains(field->message_type())) return false;
    gated_[field->containing_type()].push_back(field);
    return true;
  };
  while (std::erase_if(ungated, move_if_gated) > 0) {
  }
}

Level CommandLevels::Of(const google::protobuf::Message& message) const {
  Level level = Level::kFirstRelease;
  const auto fields = gated_.find(message.GetDescriptor());
  if (fields == gated_.end()) return level;
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  for (const Field* field : fields->second) {
    const int count = field->is_repeated() ? reflection.FieldSize(message, field)
                                           : static_cast<int>(reflection.HasField(message, field));
    for (int i = 0; i < count; ++i) level = std::max(level, OfElement(message, *field, i));
  }
  return level;
}

Level CommandLevels::OfElement(const google::protobuf::Message& message, const Field& field,
                               int index) const {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  const Level own = LevelOfOption(field.options().GetExtension(internal::since));
  if (field.message_type() != nullptr) {
    return std::max(own, Of(field.is_repeated() ? reflection.GetRepeatedMessage(message, &field, index)
                                                : reflection.GetMessage(message, &field)));
  }
  if (field.enum_type() == nullptr) return own;
  const google::protobuf::EnumValueDescriptor* value = field.enum_type()->FindValueByNumber(
      field.is_repeated() ? reflection.GetRepeatedEnumValue(message, &field, index)
                          : reflection.GetEnumValue(message, &field));
  if (value == nullptr) return own;
  return std::max(own, LevelOfOption(value->options().GetExtension(internal::value_since)));
}

}  // namespace cairn::storage
