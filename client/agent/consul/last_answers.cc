#include "client/agent/consul/last_answers.h"

#include <iterator>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace cairn::agent {
namespace {

constexpr char kIndexHeader[] = "X-Consul-Index", kContactHeader[] = "X-Consul-LastContact";

uint64_t NumberInHeader(const HttpAnswer& answer, const char* name) {
  const auto found = answer.headers.find(name);
  uint64_t number = 0;
  return found != answer.headers.end() && absl::SimpleAtoi(found->second, &number) ? number : 0;
}

}  // namespace

std::string LastAnswers::KeyOf(const ProgramCall& request, const Logins& logins) {
  return absl::StrCat(request.login.empty() ? LoginByToken(logins.default_token) : request.login,
                      SubjectOfQuery(request.call.target));
}

void LastAnswers::Forget(std::list<Kept>::iterator kept) {
  bytes_ -= kept->bytes();
  by_key_.erase(kept->key);
  by_use_.erase(kept);
}

void LastAnswers::Note(const std::string& key, const HttpAnswer& answer, SteadyClock::time_point now) {
  // agent/health tells a state by 429 and 503, and a member's limit has no JSON.
  const bool is_result = answer.status == 200 || ((answer.status == 429 || answer.status == 503) &&
                                                  absl::StrContains(key, "/v1/agent/health/") &&
                                                  absl::StrContains(answer.body, "AggregatedStatus"));
  if (!is_result && answer.status == 429) return;
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    Kept& kept = *found->second;
    if (is_result && kept.answer.body == answer.body && kept.answer.headers == answer.headers) {
      kept.confirmed_at = now;
      return by_use_.splice(by_use_.begin(), by_use_, found->second);
    }
    Forget(found->second);
  }
  if (!is_result || answer.body.size() > most_bytes_ / 2) return;
  const Kept& kept = by_use_.emplace_front(Kept{key, answer, now});
  by_key_[kept.key] = by_use_.begin();
  bytes_ += kept.bytes();
  while (bytes_ > most_bytes_) Forget(std::prev(by_use_.end()));
}

std::optional<HttpAnswer> LastAnswers::Find(const std::string& key, SteadyClock::time_point now) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  by_use_.splice(by_use_.begin(), by_use_, found->second);
  HttpAnswer answer = found->second->answer;
  const uint64_t age_ms = NumberInHeader(answer, kContactHeader) +
                          absl::ToInt64Milliseconds(absl::FromChrono(now - found->second->confirmed_at));
  answer.headers["X-Consul-KnownLeader"] = "false";
  answer.headers[kContactHeader] = absl::StrCat(age_ms);
  answer.headers["Age"] = absl::StrCat(age_ms / 1000);
  answer.headers["X-Cache"] = "HIT";
  return answer;
}

std::optional<uint64_t> LastAnswers::IndexOf(const std::string& key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? std::nullopt
                                : std::optional(NumberInHeader(found->second->answer, kIndexHeader));
}

}  // namespace cairn::agent
