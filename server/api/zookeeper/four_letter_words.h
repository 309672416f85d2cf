// ZooKeeper's four-letter words, in the formats of ZooKeeper 3.9. An answer omits each line for which cairn
// has no true value.
//
// A word comes before any login, so only a certificate can identify its sender. A sender learns addresses,
// folders and settings only if the port admits it and it has the right `cluster read`.
//
// Thread safety: the core loop's thread.
// Lifetime:      the hub outlives this object.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_FOUR_LETTER_WORDS_H_
#define CAIRN_SERVER_API_ZOOKEEPER_FOUR_LETTER_WORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/url.h"
#include "server/api/metrics/process_stats.h"
#include "server/api/zookeeper/hub.h"
#include "server/api/zookeeper/link.h"

namespace cairn::zookeeper {

class FourLetterWords {
 public:
  FourLetterWords(Hub& hub, std::vector<server::Url> urls, std::string data_dir);

  // Returns nothing if the first four bytes of a connection are no word, but the length of a frame.
  std::optional<std::string> Answer(std::string_view word, const Peer& peer);

 private:
  std::string Summary() const;
  std::string Dump(const Caller& caller);
  std::string Monitor(bool is_trusted);
  void AddFileLines(std::string* out);
  std::string Environment(bool is_trusted) const;
  std::string Configuration() const;
  std::optional<uint64_t> CountEphemerals(uint64_t sessions);

  Hub& hub_;
  const std::vector<server::Url> urls_;
  const std::string data_dir_;
  const absl::Duration started_;
  std::optional<server::ProcessStats> process_;
  absl::Duration next_process_look_;
  absl::Duration next_count_;  // CountEphemerals() pauses until then.
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_FOUR_LETTER_WORDS_H_
