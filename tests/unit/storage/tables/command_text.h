// Reads a log command from protobuf's text format. A table's field is written like the message that it holds.

#ifndef CAIRN_TESTS_UNIT_STORAGE_TABLES_COMMAND_TEXT_H_
#define CAIRN_TESTS_UNIT_STORAGE_TABLES_COMMAND_TEXT_H_

#include <memory>
#include <string>

#include "common/check.h"
#include "google/protobuf/text_format.h"
#include "proto/internal/command.pb.h"
#include "proto/internal/options.pb.h"

namespace cairn::storage {

// The text of a table's command has no other field, as in "v2 {path: '/a'}".
inline internal::Command CommandFromText(const std::string& text) {
  namespace protobuf = google::protobuf;
  internal::Command command;
  const auto* field = internal::Command::descriptor()->FindFieldByName(text.substr(0, text.find(' ')));
  if (field == nullptr || !field->options().HasExtension(internal::holds)) {
    CAIRN_CHECK(protobuf::TextFormat::ParseFromString(text, &command)) << text;
    return command;
  }
  const protobuf::Descriptor* type = protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(
      "cairn.internal." + field->options().GetExtension(internal::holds));
  CAIRN_CHECK(type != nullptr) << text;
  const std::unique_ptr<protobuf::Message> part(
      protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
  const size_t begin = text.find('{') + 1;
  CAIRN_CHECK(protobuf::TextFormat::ParseFromString(text.substr(begin, text.rfind('}') - begin), part.get()))
      << text;
  internal::Command::GetReflection()->SetString(&command, field, part->SerializeAsString());
  return command;
}

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_TABLES_COMMAND_TEXT_H_
