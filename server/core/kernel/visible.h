// The services or configurations that a list may show to one caller.
//
// Thread safety: a value type.
#ifndef CAIRN_SERVER_CORE_KERNEL_VISIBLE_H_
#define CAIRN_SERVER_CORE_KERNEL_VISIBLE_H_

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "storage/auth/grant_set.h"

namespace cairn::server {

class Visible {
 public:
  Visible() = default;  // everything
  explicit Visible(std::shared_ptr<const storage::GrantSet> grants) : grants_(std::move(grants)) {}

  bool everything() const { return grants_ == nullptr; }
  bool Allows(internal::Right right, std::string_view name_space, std::string_view name = {}) const {
    return everything() || grants_->Allows(right, name_space, name);
  }
  bool Service(std::string_view name_space, std::string_view name) const {
    return Allows(internal::SERVICE_READ, name_space, name);
  }
  bool Config(std::string_view name) const { return Allows(internal::CONFIG_READ, name); }

  // Callers with the same id see the same lists. A cache of lists must have this id in its key.
  uint64_t id() const { return everything() ? 0 : grants_->id(); }

  // True if this object gives `right` wherever `other` does.
  bool Includes(const Visible& other, internal::Right right) const {
    return everything() || (!other.everything() && grants_->Includes(*other.grants_, right));
  }

 private:
  std::shared_ptr<const storage::GrantSet> grants_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_VISIBLE_H_
