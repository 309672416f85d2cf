#include "client/cli/config/line_diff.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <unordered_map>
#include <utility>

namespace cairn::client {
namespace {

// A search takes the square of this in time and memory.
constexpr int kMostEditsOfSearch = 500;

// The lines of a text that the other text has too. Only those can stay, and leaving out the others keeps the
// search short for a text that was rewritten.
struct SharedLines {
  std::vector<int> numbers;  // Equal lines have equal numbers.
  std::vector<size_t> places;
};

std::pair<SharedLines, SharedLines> SharedLinesOf(std::span<const std::string_view> before,
                                                  std::span<const std::string_view> after) {
  std::unordered_map<std::string_view, int> numbers;
  std::vector<int> old_numbers(before.size());
  for (size_t place = 0; place < before.size(); ++place)
    old_numbers[place] = numbers.try_emplace(before[place], static_cast<int>(numbers.size())).first->second;
  SharedLines old_lines, new_lines;
  std::vector<bool> stays(numbers.size());
  for (size_t place = 0; place < after.size(); ++place) {
    const auto found = numbers.find(after[place]);
    if (found == numbers.end()) continue;
    stays[found->second] = true;
    new_lines.numbers.push_back(found->second);
    new_lines.places.push_back(place);
  }
  for (size_t place = 0; place < before.size(); ++place) {
    if (!stays[old_numbers[place]]) continue;
    old_lines.numbers.push_back(old_numbers[place]);
    old_lines.places.push_back(place);
  }
  return {std::move(old_lines), std::move(new_lines)};
}

using LinePair = std::pair<int, int>;  // a place in the old text, and one in the new text

// The greedy search of Myers, "An O(ND) difference algorithm and its variations", 1986. It appends the pairs
// of lines that stay between `begin` and `end`, and returns how far it has got. Debian's dtl has such a
// search, but clang 19 does not compile it.
LinePair SearchEqualLines(const std::vector<int>& old_lines, const std::vector<int>& new_lines,
                          LinePair begin, LinePair end, std::vector<LinePair>* pairs) {
  if (begin == end) return end;
  // reach[d][i] is the furthest old place after d edits, of which i are removals.
  std::vector<std::vector<int>> reach;
  const auto new_place = [&](int d, int i, int old_place) {
    return old_place - begin.first + begin.second + d - 2 * i;
  };
  const auto has_removed = [&](int d, int i) {
    return i == d || (i > 0 && reach[d - 1][i - 1] >= reach[d - 1][i]);
  };
  const auto after_edit = [&](int d, int i) {
    if (d == 0) return begin.first;
    return has_removed(d, i) ? reach[d - 1][i - 1] + 1 : reach[d - 1][i];
  };
  LinePair furthest = begin;
  int best_d = 0, best_i = 0;
  for (int d = 0; d <= kMostEditsOfSearch && furthest != end; ++d) {
    reach.emplace_back(d + 1);
    for (int i = 0; i <= d; ++i) {
      int x = after_edit(d, i), y = new_place(d, i, x);
      while (x < end.first && y < end.second && old_lines[x] == new_lines[y]) ++x, ++y;
      reach[d][i] = x;
      if (x > end.first || y > end.second || x + y <= furthest.first + furthest.second) continue;
      furthest = {x, y};
      best_d = d, best_i = i;
    }
  }
  const auto known = static_cast<ptrdiff_t>(pairs->size());
  for (int d = best_d, i = best_i; d >= 0; --d) {
    for (int x = reach[d][i] - 1; x >= after_edit(d, i); --x) pairs->emplace_back(x, new_place(d, i, x));
    if (d > 0 && has_removed(d, i)) --i;
  }
  std::reverse(pairs->begin() + known, pairs->end());
  return furthest;
}

// Of the lines that each text has once, returns the most that have kept their order. That is "patience diff".
std::vector<LinePair> AnchorLines(const std::vector<int>& old_lines, const std::vector<int>& new_lines) {
  constexpr int kRepeated = -1;
  const auto places_of = [](const std::vector<int>& lines) {
    std::unordered_map<int, int> places;
    for (int place = 0; const int line : lines) {
      if (!places.try_emplace(line, place++).second) places[line] = kRepeated;
    }
    return places;
  };
  std::unordered_map<int, int> old_places = places_of(old_lines), new_places = places_of(new_lines);
  // ends[n] is the lowest new place at which a rising run of n + 1 such lines ends.
  std::vector<int> ends, previous(new_lines.size());
  for (const int line : old_lines) {
    const int place = new_places[line];
    if (old_places[line] == kRepeated || place == kRepeated) continue;
    const auto at = std::ranges::lower_bound(ends, place);
    previous[place] = at == ends.begin() ? -1 : *(at - 1);
    (at == ends.end() ? ends.emplace_back() : *at) = place;
  }
  std::vector<LinePair> anchors;
  for (int place = ends.empty() ? -1 : ends.back(); place >= 0; place = previous[place])
    anchors.emplace_back(old_places[new_lines[place]], place);
  std::ranges::reverse(anchors);
  return anchors;
}

std::vector<LinePair> EqualLines(const std::vector<int>& old_lines, const std::vector<int>& new_lines) {
  const LinePair end(old_lines.size(), new_lines.size());
  std::vector<LinePair> pairs;
  if (SearchEqualLines(old_lines, new_lines, {}, end, &pairs) == end) return pairs;
  // The texts differ too much for one search. Between two anchors, each goes on from the furthest place so
  // far.
  pairs.clear();
  std::vector<LinePair> anchors = AnchorLines(old_lines, new_lines);
  anchors.push_back(end);
  for (LinePair at; const LinePair& anchor : anchors) {
    while (at.first < anchor.first && at.second < anchor.second)
      at = SearchEqualLines(old_lines, new_lines, at, anchor, &pairs);
    if (anchor != end) pairs.push_back(anchor);
    at = {anchor.first + 1, anchor.second + 1};
  }
  return pairs;
}

}  // namespace

std::vector<DiffLine> CompareLines(const std::vector<std::string_view>& before,
                                   const std::vector<std::string_view>& after) {
  std::vector<DiffLine> result;
  size_t old_place = 0, new_place = 0;
  const auto change_up_to = [&](size_t old_end, size_t new_end) {
    while (old_place < old_end) result.push_back({'-', before[old_place++]});
    while (new_place < new_end) result.push_back({'+', after[new_place++]});
  };
  const auto keep = [&](size_t count) {
    for (; count > 0; --count, ++new_place) result.push_back({' ', before[old_place++]});
  };
  // Only the part between the common beginning and the common end is searched.
  const auto [old_begin, new_begin] = std::ranges::mismatch(before, after);
  const auto [old_end, new_end] = std::mismatch(before.rbegin(), std::reverse_iterator(old_begin),
                                                after.rbegin(), std::reverse_iterator(new_begin));
  const auto head = static_cast<size_t>(old_begin - before.begin());
  const auto tail = static_cast<size_t>(old_end - before.rbegin());
  keep(head);
  const auto [old_lines, new_lines] = SharedLinesOf({old_begin, old_end.base()}, {new_begin, new_end.base()});
  for (const auto& [x, y] : EqualLines(old_lines.numbers, new_lines.numbers)) {
    change_up_to(head + old_lines.places[x], head + new_lines.places[y]);
    keep(1);
  }
  change_up_to(before.size() - tail, after.size() - tail);
  keep(tail);
  return result;
}

}  // namespace cairn::client
