// A password, a token or a private key. The type does not convert to text, so it cannot reach a log by
// accident.
//
// Thread safety: a value type.
#ifndef CAIRN_COMMON_CRYPTO_SECRET_H_
#define CAIRN_COMMON_CRYPTO_SECRET_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace cairn {

class Secret {
 public:
  Secret() = default;
  explicit Secret(std::string_view bytes) : bytes_(bytes.begin(), bytes.end()) {}
  // Overwrites and clears `*text`.
  static Secret Take(std::string* text);
  // Uses the operating system's generator, whose output nobody can predict.
  static Secret RandomBytes(size_t count);
  static Secret RandomLettersAndDigits(size_t count);

  Secret(const Secret&) = default;
  Secret(Secret&&) = default;
  // The old bytes move into `other`, whose destructor overwrites them.
  Secret& operator=(Secret other) noexcept {
    bytes_.swap(other.bytes_);
    return *this;
  }
  ~Secret();

  std::string_view Reveal() const { return {bytes_.data(), bytes_.size()}; }
  bool empty() const { return bytes_.empty(); }

 private:
  std::vector<char> bytes_;  // A moved string can leave a copy in its inline buffer. A vector cannot.
};

}  // namespace cairn

#endif  // CAIRN_COMMON_CRYPTO_SECRET_H_
