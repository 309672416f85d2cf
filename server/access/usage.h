// Counts one caller's load on a member. A caller is a user, or an address without a login.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_ACCESS_USAGE_H_
#define CAIRN_SERVER_ACCESS_USAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "server/access/limiter.h"

namespace cairn {

struct Usage {
  // These five only grow.
  uint64_t calls = 0;
  uint64_t written_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t reading_us = 0;
  uint64_t over_limit = 0;  // calls

  // Each of these is the sum of some Holdings.
  size_t connections = 0;
  size_t watches = 0;
  size_t long_polls = 0;  // HTTP requests that wait for a change, and HTTP streams
  size_t waiting_reads = 0;
  size_t waiting_renewals = 0;
  size_t leases = 0;
  size_t held_bytes = 0;  // of the requests that wait for the limiter

  Limiter* limiter = nullptr;  // null without limits
};

// Adds an amount to one of a caller's counts while it lives.
class Holding {
 public:
  Holding() = default;
  // Counts nothing if `usage` is null.
  Holding(const std::shared_ptr<Usage>& usage, size_t Usage::* count, size_t amount = 1) {
    if (usage != nullptr) count_ = {usage, &(*usage.*count)};
    Set(amount);
  }
  Holding(Holding&& other) noexcept : count_(std::move(other.count_)), amount_(other.amount_) {}
  Holding& operator=(Holding&& other) noexcept {
    Set(0);
    count_ = std::move(other.count_);
    amount_ = other.amount_;
    return *this;
  }
  ~Holding() { Set(0); }

  size_t amount() const { return amount_; }
  // The count that this amount is a part of, or null.
  const size_t* count() const { return count_.get(); }
  void Set(size_t amount) {
    if (count_ != nullptr) *count_ += amount - amount_;
    amount_ = amount;
  }

 private:
  std::shared_ptr<size_t> count_;
  size_t amount_ = 0;
};

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_USAGE_H_
