// Protects callbacks that may run after their owner is destroyed. The owner holds a Lifetime as a field.
//
// Thread safety: none. The owner and its callbacks use one thread.
#ifndef CAIRN_COMMON_LIFETIME_H_
#define CAIRN_COMMON_LIFETIME_H_

#include <memory>
#include <utility>

namespace cairn {

class Lifetime {
 public:
  Lifetime() = default;
  ~Lifetime() { End(); }
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  void End() { *alive_ = false; }
  // Disables the callbacks that were guarded so far. Later callbacks work.
  void Restart() { *std::exchange(alive_, std::make_shared<bool>(true)) = false; }

  // Returns a callback that calls `callback` only until the lifetime ends.
  template <typename Callback>
  auto Guard(Callback callback) const {
    return [alive = alive_, callback = std::move(callback)](auto&&... arguments) mutable {
      if (*alive) callback(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  // For a callback that must also answer after its owner is gone. It is true until the lifetime ends.
  struct Token {
    explicit operator bool() const { return *alive; }
    std::shared_ptr<const bool> alive;
  };
  Token token() const { return {alive_}; }

 private:
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn

#endif  // CAIRN_COMMON_LIFETIME_H_
