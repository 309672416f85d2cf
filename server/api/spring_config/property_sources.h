// Turns the items of a configuration into Spring's flat properties.
//
// Thread safety: none. One request's work uses one thread.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_

#include <cstddef>
#include <cstdint>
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

// Where a property stands in an answer. Whole files come first, and then the other items by their keys.
struct Place {
  size_t item_bytes = 0;  // The property's key begins with the item's key. A whole file has 0.
  int64_t document = 0;
  size_t index = 0;  // within the document
};

struct Property {
  formats::Node::Kind kind = formats::Node::Kind::kString;  // or kBoolean or kNumber
  std::string text;
  Place place = {};
  size_t map_bytes = 0;  // as in formats::LayerMerge::Takes
};
using Properties = std::map<std::string, Property>;

// Compares the places, and then the keys.
bool ComesBefore(const Properties::value_type& one, const Properties::value_type& other);
std::vector<Properties::value_type*> InOrder(Properties& properties);

// The strongest layer comes first. A stronger list replaces the whole weaker list. A property that is in
// several layers keeps the earliest of its places.
Properties MergeLayers(std::vector<Properties> layers);

// Spring's clients bind the strongest source first. The Config Server's merged documents begin with the
// weakest.
enum class DocumentOrder : uint8_t { kStrongestFirst, kWeakestFirst };

// Reads the sources of one request, strongest first.
class SourceReader {
 public:
  // `profiles` select the documents within an item.
  explicit SourceReader(std::vector<std::string> profiles,
                        DocumentOrder order = DocumentOrder::kStrongestFirst)
      : profiles_(std::move(profiles)), order_(order) {}

  // FAILED_PRECONDITION: an item cannot be read. INVALID_ARGUMENT: the request exceeds a limit.
  absl::StatusOr<Properties> Read(const std::string& name_space, const v1::GetConfigResponse& config);
  // True if other profiles could give the last source other properties.
  bool depends_on_profiles() const { return !named_profiles_.empty(); }

 private:
  // The part of a document that is being flattened.
  struct Branch {
    std::string key;
    size_t map_bytes = 0;
    bool is_in_list = false;
  };

  absl::StatusOr<std::vector<formats::Node>> DocumentsOf(const v1::ConfigItem& item);
  void BeginDocument(size_t item_bytes);
  void AddProperty(const std::string& key, Property property, Properties* out);
  // These return false beyond the limits.
  bool Count(size_t bytes);  // of one value
  bool FlattenDocuments(const std::vector<formats::Node>& documents, const v1::ConfigItem& item,
                        Properties* out);
  bool Flatten(const formats::Node& node, const Branch& branch, Properties* out);

  const std::vector<std::string> profiles_;
  const DocumentOrder order_;
  Place place_;                           // of the last property
  std::set<std::string> named_profiles_;  // by the conditions in the last source
  formats::AliasBudget aliases_;
  size_t bytes_ = 0;
  size_t values_ = 0;
};

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_PROPERTY_SOURCES_H_
