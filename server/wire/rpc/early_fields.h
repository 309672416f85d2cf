// Keeps the fields of a request until its content type shows whether it is a gRPC call. One path can name
// both a gRPC method and an HTTP route. The buffers serve the next request too, so a gRPC call allocates
// nothing.
//
// Thread safety: a value type.
#ifndef CAIRN_SERVER_WIRE_RPC_EARLY_FIELDS_H_
#define CAIRN_SERVER_WIRE_RPC_EARLY_FIELDS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::rpc {

class EarlyFields {
 public:
  void Add(std::string_view name, std::string_view value) {
    text_.append(name).append(value);
    sizes_.emplace_back(name.size(), value.size());
  }

  // Calls `visit(name, value)` for each field.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    std::string_view rest = text_;
    for (const auto& [name_bytes, value_bytes] : sizes_) {
      visit(rest.substr(0, name_bytes), rest.substr(name_bytes, value_bytes));
      rest.remove_prefix(name_bytes + value_bytes);
    }
  }

  void Clear() {
    constexpr size_t kMaxKeptBytes = 1024;
    if (text_.size() > kMaxKeptBytes) {
      std::string().swap(text_);
      Sizes().swap(sizes_);
    }
    text_.clear();
    sizes_.clear();
  }

 private:
  using Sizes = std::vector<std::pair<size_t, size_t>>;

  std::string text_;
  Sizes sizes_;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_EARLY_FIELDS_H_
