// Keeps the last answer to each lookup of services, for the time when no member answers. An answer belongs
// to the token that has asked for it. The one that was used longest ago goes first when memory is short.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_LAST_ANSWERS_H_
#define CAIRN_CLIENT_AGENT_CONSUL_LAST_ANSWERS_H_

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "client/agent/consul/local_request.h"

namespace cairn::agent {

class LastAnswers {
 public:
  explicit LastAnswers(size_t most_bytes = size_t{32} << 20) : most_bytes_(most_bytes) {}

  static std::string KeyOf(const ProgramCall& request, const Logins& logins);

  // Call it with each answer of a member that works. A refusal ends the kept answer.
  void Note(const std::string& key, const HttpAnswer& answer, SteadyClock::time_point now);
  // The result has its age in the headers.
  std::optional<HttpAnswer> Find(const std::string& key, SteadyClock::time_point now);
  // Returns X-Consul-Index of the kept answer, 0 if it has none, or nothing without an answer.
  std::optional<uint64_t> IndexOf(const std::string& key) const;

 private:
  struct Kept {
    size_t bytes() const { return key.size() + answer.body.size() + 1024; }

    std::string key;
    HttpAnswer answer;
    SteadyClock::time_point confirmed_at;
  };

  void Forget(std::list<Kept>::iterator kept);

  const size_t most_bytes_;
  size_t bytes_ = 0;
  std::list<Kept> by_use_;                                                  // the newest first
  std::unordered_map<std::string_view, std::list<Kept>::iterator> by_key_;  // The keys point into the list.
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_LAST_ANSWERS_H_
