// The instances of a service, ordered by id. Copies share their memory, so a copy with one change costs about
// the same among 50,000 instances as among 100.
//
// Thread safety: as std::vector. Different threads may use different copies.
#ifndef CAIRN_CLIENT_INSTANCE_SET_H_
#define CAIRN_CLIENT_INSTANCE_SET_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::client {

class InstanceSet {
  using Chunk = std::vector<std::shared_ptr<const v1::Instance>>;  // never empty
  struct Part {
    std::shared_ptr<const Chunk> chunk;
    size_t end;  // the index behind its last instance
  };

 public:
  // A change of the set invalidates it.
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = v1::Instance;
    using difference_type = std::ptrdiff_t;
    using pointer = const v1::Instance*;
    using reference = const v1::Instance&;

    Iterator() = default;
    explicit Iterator(const Part* part) : part_(part) {}

    reference operator*() const { return *(*part_->chunk)[offset_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() {
      if (++offset_ == part_->chunk->size()) *this = Iterator(part_ + 1);
      return *this;
    }
    Iterator operator++(int) {
      const Iterator before = *this;
      ++*this;
      return before;
    }
    bool operator==(const Iterator&) const = default;

   private:
    const Part* part_ = nullptr;
    size_t offset_ = 0;
  };

  InstanceSet() = default;
  // Of several instances with one id, the last one counts.
  explicit InstanceSet(std::vector<v1::Instance> instances);
  InstanceSet(std::initializer_list<v1::Instance> instances) : InstanceSet(std::vector(instances)) {}

  size_t size() const { return parts_.empty() ? 0 : parts_.back().end; }
  bool empty() const { return parts_.empty(); }
  Iterator begin() const { return Iterator(parts_.data()); }
  Iterator end() const { return Iterator(parts_.data() + parts_.size()); }
  // An instance keeps its address until it is replaced.
  const v1::Instance& operator[](size_t index) const;
  // Returns nullptr if no instance has this id.
  const v1::Instance* Find(std::string_view id) const;
  std::optional<size_t> IndexOf(std::string_view id) const;
  // Two sets with one version have the same instances.
  uint64_t version() const { return version_; }

  // Adds the instance, or replaces the one with its id.
  void Put(v1::Instance instance);
  void Erase(std::string_view id);

 private:
  struct Place {
    size_t part = 0;
    size_t offset = 0;
    bool is_taken = false;  // by an instance with the id
  };

  Place PlaceOf(std::string_view id) const;
  void Replace(size_t part, Chunk chunk);

  std::vector<Part> parts_;
  uint64_t version_ = 0;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_INSTANCE_SET_H_
