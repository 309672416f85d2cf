#include "common/balance/smooth_weighted.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace cairn::balance {
namespace {

// For heaps with the earliest on top; in the order of ids among equals.
constexpr auto kLater = [](const auto& a, const auto& b) {
  return a.pick != b.pick ? a.pick > b.pick : a.turn > b.turn;
};

template <typename Heap, typename Due>
void Push(Heap& heap, const Due& due) {
  heap.push_back(due);
  std::push_heap(heap.begin(), heap.end(), kLater);
}

template <typename Heap>
auto Pop(Heap& heap) {
  std::pop_heap(heap.begin(), heap.end(), kLater);
  const auto top = heap.back();
  heap.pop_back();
  return top;
}

}  // namespace

void SmoothWeighted::Turn::Advance() {
  start += every;
  rest += every_rest;
  if (rest >= weight) {
    rest -= weight;
    ++start;
  }
}

int64_t SmoothWeighted::Turn::deadline() const {
  const uint64_t end_rest = rest + every_rest;
  return start + every + static_cast<int64_t>((end_rest + weight - 1) / weight);
}

double SmoothWeighted::Phase(const Turn& turn) const {
  const double weight = static_cast<double>(turn.weight);
  const double period = static_cast<double>(turn.every) + static_cast<double>(turn.every_rest) / weight;
  return (static_cast<double>(turn.start - now_) + static_cast<double>(turn.rest) / weight) / period;
}

void SmoothWeighted::Rebuild(absl::Span<const Candidate> candidates) {
  const auto same = [&](const Turn& turn, const Usable& each) {
    return turn.id == candidates[each.index].id && turn.weight == each.weight;
  };
  if (std::equal(turns_.begin(), turns_.end(), usable().begin(), usable().end(), same)) {
    for (size_t i = 0; i < turns_.size(); ++i) turns_[i].index = usable()[i].index;
    return;
  }
  uint64_t total = 0;
  for (const Usable& each : usable()) total += each.weight;
  const bool first = turns_.empty();
  std::vector<double> phases;
  double sum = 0;
  auto old = turns_.cbegin();
  for (const Usable& each : usable()) {
    const std::string& id = candidates[each.index].id;
    while (old != turns_.cend() && old->id < id) ++old;
    const bool known = old != turns_.cend() && old->id == id;
    phases.push_back(known ? Phase(*old) : first ? 0 : random().Fraction() - 0.5);
    sum += phases.back();
  }
  // The picks that some are behind are those that others are ahead: so it was, and so it has to be again.
  std::vector<Turn> turns;
  turns.reserve(usable().size());
  for (size_t i = 0; i < usable().size(); ++i) {
    const Usable& each = usable()[i];
    const double start = phases[i] * static_cast<double>(total) / each.weight - sum;
    const double whole = std::floor(start);
    const auto rest = static_cast<uint64_t>((start - whole) * each.weight);
    turns.push_back({candidates[each.index].id, each.index, each.weight, static_cast<int64_t>(whole),
                     std::min<uint64_t>(rest, each.weight - 1), static_cast<int64_t>(total / each.weight),
                     total % each.weight});
  }
  turns_ = std::move(turns);
  waiting_.clear();
  ready_.clear();
  now_ = 0;
  for (size_t i = 0; i < turns_.size(); ++i) Push(waiting_, Due{turns_[i].start, i});
  if (first && !turns_.empty()) {
    for (uint64_t skipped = random().Below(std::min<uint64_t>(total, 4 * turns_.size())); skipped > 0;
         --skipped) {
      (void)Draw({});
    }
  }
}

size_t SmoothWeighted::Draw(const PickContext&) {
  const auto begin_turns = [this] {
    while (!waiting_.empty() && waiting_.front().pick <= now_) {
      const size_t turn = Pop(waiting_).turn;
      Push(ready_, Due{turns_[turn].deadline(), turn});
    }
  };
  begin_turns();
  if (ready_.empty()) {  // after an update: nobody is due yet, so the next one comes early
    now_ = waiting_.front().pick;
    begin_turns();
  }
  const size_t picked = Pop(ready_).turn;
  ++now_;
  Turn& turn = turns_[picked];
  turn.Advance();
  Push(waiting_, Due{turn.start, picked});
  return turn.index;
}

}  // namespace cairn::balance
