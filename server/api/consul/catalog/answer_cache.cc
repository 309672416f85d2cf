#include "server/api/consul/catalog/answer_cache.h"

namespace cairn::server {

const HttpResponse* AnswerCache::Find(const Question& question, storage::Revision index) const {
  const auto found = entries_.find(question);
  return found == entries_.end() || found->second.index != index ? nullptr : &found->second.answer;
}

void AnswerCache::Put(Question question, storage::Revision index, const HttpResponse& answer) {
  if (const auto older = entries_.find(question); older != entries_.end()) {
    bytes_ -= older->second.answer.body.size();
    entries_.erase(older);
  }
  if (answer.body.size() > kMaxBytes) return;
  if (entries_.size() >= kMaxEntries || bytes_ + answer.body.size() > kMaxBytes) {
    entries_.clear();
    bytes_ = 0;
  }
  bytes_ += answer.body.size();
  entries_.emplace(std::move(question), Entry{index, answer});
}

}  // namespace cairn::server
