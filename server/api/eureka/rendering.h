// Writes instances, applications and lists in Eureka's JSON and XML.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_SERVER_API_EUREKA_RENDERING_H_
#define CAIRN_SERVER_API_EUREKA_RENDERING_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/api/eureka/fields.h"
#include "server/services/registry/catalog.h"

namespace cairn::server::eureka {

enum class Format : uint8_t { kJson, kXml };
enum class Action : uint8_t { kAdded, kModified, kDeleted };

struct StatusCounts {
  size_t& operator[](InstanceStatus status) { return counts[static_cast<size_t>(status)]; }
  void Add(const StatusCounts& other);
  // For example "STARTING_1_UP_2_".
  std::string HashCode() const;

  std::array<size_t, kStatusNames.size()> counts = {};
};

// The text before and after the content of a document or of a list's element.
struct Frame {
  std::string begin;
  std::string_view end;
};

Frame ListFrame(Format format, int64_t version, const StatusCounts& counts);
Frame ApplicationFrame(Format format, std::string_view name);
// The frame of a document that has one "application" or one "instance".
Frame RootFrame(Format format, std::string_view name);
// The text between two elements of a list.
inline std::string_view SeparatorOf(Format format) { return format == Format::kJson ? "," : ""; }

// Appends one element of a list of instances, after a separator if `out` is not empty.
void AppendInstance(Format format, const CatalogInstance& instance, Action action, bool is_standby,
                    std::string* out);

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_RENDERING_H_
