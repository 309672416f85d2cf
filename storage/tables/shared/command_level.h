// Finds the feature level that a command needs, from the options `since` and `value_since` of the fields that
// it uses (proto/internal/options.proto).
//
// Thread safety: immutable after construction.
#ifndef CAIRN_STORAGE_TABLES_SHARED_COMMAND_LEVEL_H_
#define CAIRN_STORAGE_TABLES_SHARED_COMMAND_LEVEL_H_

#include <vector>

#include "absl/container/flat_hash_map.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "storage/ports/level.h"

namespace cairn::storage {

class CommandLevels {
 public:
  // `type` is the type of the messages that Of() receives.
  explicit CommandLevels(const google::protobuf::Descriptor& type);

  Level Of(const google::protobuf::Message& message) const;

 private:
  using Field = google::protobuf::FieldDescriptor;

  Level OfElement(const google::protobuf::Message& message, const Field& field, int index) const;

  // For each type, the fields that have an option or can contain a field with an option. Of() visits no
  // others.
  absl::flat_hash_map<const google::protobuf::Descriptor*, std::vector<const Field*>> gated_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_SHARED_COMMAND_LEVEL_H_
