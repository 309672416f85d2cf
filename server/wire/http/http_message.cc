#include "server/wire/http/http_message.h"

#include <algorithm>
#include <optional>

#include "absl/strings/match.h"
#include "common/absl_view.h"
#include "common/escapes.h"

namespace cairn::server {
namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

const std::string* Find(const Pairs& pairs, std::string_view name) {
  for (const auto& [known, value] : pairs) {
    if (known == name) return &value;
  }
  return nullptr;
}

enum class TargetPart { kPath, kQuery };

// With percent escapes resolved; in a query "+" is a blank, in a path a NUL is refused.
std::optional<std::string> Decode(std::string_view text, TargetPart part) {
  bool malformed = false;
  std::string out = PercentDecode(text, part == TargetPart::kQuery ? ' ' : '+', &malformed);
  if (malformed || (part == TargetPart::kPath && out.find('\0') != std::string::npos)) return std::nullopt;
  return out;
}

// Removes "http://HOST" or "https://HOST" from the front. Returns false if the target has neither.
bool SkipOrigin(std::string_view* target) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!absl::StartsWithIgnoreCase(ToAbsl(*target), ToAbsl(scheme))) continue;
    const size_t end = std::min(target->find_first_of("/?#", scheme.size()), target->size());
    target->remove_prefix(end);
    return end > scheme.size();
  }
  return false;
}

}  // namespace

const std::string* HttpRequest::Query(std::string_view name) const { return Find(query, name); }
const std::string* HttpRequest::Header(std::string_view name) const { return Find(headers, name); }

bool HttpRequest::QueryHas(std::string_view name, std::string_view value) const {
  for (const auto& [known, has] : query) {
    if (known == name && has == value) return true;
  }
  return false;
}

bool ParseTarget(std::string_view target, HttpRequest* request) {
  if (!target.starts_with('/') && !SkipOrigin(&target)) return false;
  target = target.substr(0, target.find('#'));
  const size_t mark = target.find('?');
  std::optional<std::string> path = Decode(target.substr(0, mark), TargetPart::kPath);
  if (!path) return false;
  request->path = path->empty() ? "/" : *std::move(path);
  return ParseQuery(mark == std::string_view::npos ? std::string_view() : target.substr(mark + 1), request);
}

bool ParseQuery(std::string_view rest, HttpRequest* request) {
  request->query.clear();
  while (!rest.empty()) {
    const size_t end = rest.find('&');
    const std::string_view part = rest.substr(0, end);
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
    if (part.empty()) continue;
    const size_t equals = part.find('=');
    std::optional<std::string> name = Decode(part.substr(0, equals), TargetPart::kQuery);
    std::optional<std::string> value = std::string();
    if (equals != std::string_view::npos) value = Decode(part.substr(equals + 1), TargetPart::kQuery);
    if (!name || !value) return false;
    request->query.emplace_back(*std::move(name), *std::move(value));
  }
  return true;
}

std::string MergeSlashes(std::string_view path) {
  std::string merged;
  for (const char c : path) {
    if (c != '/' || !merged.ends_with('/')) merged.push_back(c);
  }
  return merged;
}

}  // namespace cairn::server
