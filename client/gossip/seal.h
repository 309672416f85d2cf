// Encrypts and authenticates datagrams with AES-256-GCM, and rejects replays. docs/formats.md has the layout.
//
// Each start derives a subkey from the shared key and a random salt, and counts its nonces. Random nonces
// under the shared key would reach GCM's limit within weeks in a large pool.
//
// Thread safety: none.

#ifndef CAIRN_CLIENT_GOSSIP_SEAL_H_
#define CAIRN_CLIENT_GOSSIP_SEAL_H_

#include <array>
#include <bitset>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::gossip {

using Key = std::array<unsigned char, 32>;

inline constexpr size_t kMostKeys = 3;

// Returns a random key in base64.
std::string GenerateKey();
// Reads one key from each line, apart from empty lines and comments. Errors never quote a line.
absl::StatusOr<std::vector<Key>> ParseKeys(std::string_view text);
// Returns 16 hexadecimal digits that identify the key and may be published.
std::string FingerprintOf(const Key& key);

class Seal {
 public:
  enum class Verdict : uint8_t { kAccepted, kUnreadable, kReplay };

  // The first key seals, and all keys open.
  Seal(std::string own_id, std::vector<Key> keys);
  void SetKeys(std::vector<Key> keys);
  void SetOwnId(std::string id) { own_id_ = std::move(id); }

  // Only the agent `to` can open the result.
  std::string Close(std::string_view message, std::string_view to);
  Verdict Open(std::string_view datagram, std::string* message);

 private:
  static constexpr size_t kWindow = 1024;

  // The sender of one salt.
  struct Sender {
    std::string salt;
    Key key{};
    Key subkey{};
    uint64_t highest = 0;
    std::bitset<kWindow> seen;  // bit i stands for the counter `highest - i`
  };

  static bool IsFresh(Sender* sender, uint64_t counter);
  void ChooseSalt();
  Sender* OpenFromNewSender(std::string_view datagram, std::string* message);

  std::string own_id_;
  std::vector<Key> keys_;
  std::string salt_;
  Key subkey_{};
  uint64_t counter_ = 0;
  std::list<Sender> senders_;  // the one heard last comes first
  std::map<std::string, std::list<Sender>::iterator, std::less<>> by_salt_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_SEAL_H_
