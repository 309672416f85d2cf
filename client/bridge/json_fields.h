// Reads the JSON of a registry's answer. A missing or mistyped field counts as empty.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_BRIDGE_JSON_FIELDS_H_
#define CAIRN_CLIENT_BRIDGE_JSON_FIELDS_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "client/bridge/listing.h"
#include "nlohmann/json.hpp"

namespace cairn::client::bridge {

// Its objects are ordered by key, so equal fields give equal digests.
using Fields = nlohmann::json;

inline const Fields& FieldIn(const Fields& object, const char* name) {
  static const Fields kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

inline std::string TextIn(const Fields& object, const char* name) {
  const Fields& field = FieldIn(object, name);
  return field.is_string()                          ? field.get<std::string>()
         : field.is_primitive() && !field.is_null() ? field.dump()
                                                    : "";
}

inline int64_t NumberIn(const Fields& object, const char* name) {
  int64_t number = 0;
  return absl::SimpleAtoi(TextIn(object, name), &number) ? number : 0;
}

inline Metadata PairsIn(const Fields& object, const char* name) {
  Metadata pairs;
  const Fields& field = FieldIn(object, name);
  if (!field.is_object()) return pairs;
  for (const auto& entry : field.items()) pairs[entry.key()] = TextIn(field, entry.key().c_str());
  return pairs;
}

inline std::string TextOf(const Fields& fields) {
  return fields.dump(-1, ' ', false, Fields::error_handler_t::replace);
}

// Offers each object to `take` when it is complete, and drops those that are taken. A whole list as a tree
// would need ten times the memory of its text. Returns the rest, which is_discarded() if the text is no JSON.
inline Fields ParseTaking(const std::string& text, absl::FunctionRef<bool(int depth, const Fields&)> take) {
  constexpr int kDeepest = 16;
  return Fields::parse(
      text,
      [take](int depth, Fields::parse_event_t event, Fields& parsed) {
        return depth <= kDeepest && !(event == Fields::parse_event_t::object_end && take(depth, parsed));
      },
      /*allow_exceptions=*/false);
}

inline Fields ParseWhole(const std::string& text) {
  return ParseTaking(text, [](int, const Fields&) { return false; });
}

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_JSON_FIELDS_H_
