// Turns the items of a configuration into Spring's flat properties.
//
// Thread safety: none. One request's work uses one thread.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "common/formats/yaml_reader.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server::spring {

// These limits hold for all sources of a request together.
inline constexpr size_t kMaxAnswerBytes = formats::kMaxTextBytes;
inline constexpr size_t kMaxAnswerValues = formats::kMaxValues;

// INVALID_ARGUMENT, which names the two limits.
absl::Status AnswerTooLarge();

struct Property {
  formats::Node::Kind kind = formats::Node::Kind::kString;  // or kBoolean, or kNumber for an integer
  std::string text;
};
using Properties = std::map<std::string, Property>;

// The strongest layer comes first. A stronger list replaces the whole weaker list.
Properties MergeLayers(std::vector<Properties> layers);

// Reads the sources of one request.
class SourceReader {
 public:
  // `profiles` select the documents within an item.
  explicit SourceReader(std::vector<std::string> profiles) : profiles_(std::move(profiles)) {}

  // FAILED_PRECONDITION: an item cannot be read. INVALID_ARGUMENT: the request exceeds a limit.
  absl::StatusOr<Properties> Read(const std::string& name_space, const v1::GetConfigResponse& config);
  // True if other profiles could give the last source other properties.
  bool depends_on_profiles() const { return !named_profiles_.empty(); }

 private:
  absl::StatusOr<std::vector<formats::Node>> DocumentsOf(const v1::ConfigItem& item);
  // These return false beyond the limits.
  bool FlattenDocuments(const std::vector<formats::Node>& documents, const std::string& prefix,
                        Properties* out);
  bool Flatten(const formats::Node& node, const std::string& key, Properties* out);

  const std::vector<std::string> profiles_;
  std::set<std::string> named_profiles_;  // by the conditions in the last source
  formats::AliasBudget aliases_;
  size_t bytes_ = 0;
  size_t values_ = 0;
};

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_
