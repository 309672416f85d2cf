// ?filter= of Consul's API: which entries of an answer are wanted.
//
//   Service.Meta.env == "prod" and (Service.Tags contains blue or not Checks.Status == critical)
//
// A match is SELECTOR == VALUE, !=, contains, matches (each of the two with a "not" before it), is empty, is
// not empty, or VALUE in SELECTOR, not in. A selector names a field of the entry's JSON, and below it the key
// of a map: Meta.env, Meta["with-dash"]. Below a list it means any of its elements. `in` and `contains` ask
// for an element of a list, a key of a map or a part of a text; `matches` takes RE2's expressions. A key that
// is not there equals, contains and matches nothing, and is empty. A field that an entry omits has its zero
// value.
//
// Thread safety: values that do not change.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_FILTER_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_FILTER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

class ConsulFilter {
 public:
  static constexpr size_t kMaxBytes = 16'384;
  static constexpr int kMaxDepth = 32;  // of parentheses and "not"
  // Of all expressions of `matches` together, in instructions of RE2: at worst each costs a step for each
  // byte of each text that is looked at, on the core loop's thread.
  static constexpr int kMaxPatternSize = 300;

  // Takes every entry.
  ConsulFilter() = default;
  // `sample` has all fields that an entry has, one element in each list and nothing in maps of any keys.
  // A map whose values are objects has the one key "*".
  // INVALID_ARGUMENT: what is wrong, where, and what would be taken.
  static absl::StatusOr<ConsulFilter> Parse(std::string_view text, const ConsulJson& sample);

  bool Takes(const ConsulJson& entry) const;
  // Without looking at any.
  bool IsAll() const { return root_ == nullptr; }
  const std::string& text() const { return text_; }

  struct Node;

 private:
  std::shared_ptr<const Node> root_;
  std::string text_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_FILTER_H_
