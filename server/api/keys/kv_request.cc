#include "server/api/keys/kv_request.h"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/absl_view.h"

namespace cairn::server {
namespace {

bool Has(const HttpRequest& request, std::string_view name) {
  const std::string* value = request.Query(name);
  return value != nullptr && *value != "false" && *value != "0";
}

// A whole number from `least` on; `fallback` when the parameter is not there.
absl::StatusOr<int64_t> NumberOf(const HttpRequest& request, std::string_view name, int64_t least,
                                 int64_t fallback) {
  const std::string* text = request.Query(name);
  if (text == nullptr) return fallback;
  int64_t number = 0;
  if (!absl::SimpleAtoi(*text, &number) || number < least) {
    return absl::InvalidArgumentError(
        absl::StrCat("?", ToAbsl(name), "=", *text, " is no whole number from ", least, " on"));
  }
  return number;
}

// "30s", "1m30s", or seconds without a unit.
absl::StatusOr<absl::Duration> WaitOf(const std::string& text) {
  absl::Duration wait;
  int64_t seconds = 0;
  if (absl::SimpleAtoi(text, &seconds) && seconds <= absl::ToInt64Seconds(kMaxKvWait)) {
    wait = absl::Seconds(seconds);
  } else if (!absl::ParseDuration(text, &wait)) {
    return absl::InvalidArgumentError(absl::StrCat("?wait=", text, " is no time such as 30s"));
  }
  if (wait <= absl::ZeroDuration() || wait > kMaxKvWait) {
    return absl::InvalidArgumentError(absl::StrCat("?wait=", text, " is not more than 0 and at most 10m"));
  }
  return wait;
}

absl::StatusOr<KvRead::Kind> KindOf(const HttpRequest& request) {
  const std::string* accept = request.Header("accept");
  const bool events =
      Has(request, "watch") || (accept != nullptr && accept->find("text/event-stream") != std::string::npos);
  const bool wait = request.Query("wait") != nullptr;
  const bool keys = Has(request, "keys");
  if (events + wait + keys > 1) {
    return absl::InvalidArgumentError(
        "?watch (or Accept: text/event-stream), ?wait and ?keys exclude each other");
  }
  if (wait && Has(request, "prefix")) {
    return absl::InvalidArgumentError("?wait is for one key: watch a prefix with ?watch&prefix");
  }
  if (events) return KvRead::Kind::kEvents;
  if (wait) return KvRead::Kind::kWait;
  if (keys) return KvRead::Kind::kKeys;
  return Has(request, "prefix") ? KvRead::Kind::kPrefix : KvRead::Kind::kValue;
}

// Sets `after` from ?after and, for events, Last-Event-ID, which a browser sends with the URL of its first
// request: it is the newer one.
absl::Status ParseAfter(const HttpRequest& request, KvRead* read) {
  if (request.Query("after") != nullptr) {
    const absl::StatusOr<int64_t> after = NumberOf(request, "after", 0, 0);
    if (!after.ok()) return after.status();
    read->after = *after;
  }
  const std::string* last = request.Header("last-event-id");
  if (read->kind != KvRead::Kind::kEvents || last == nullptr || last->empty()) return absl::OkStatus();
  int64_t revision = 0;
  if (!absl::SimpleAtoi(*last, &revision) || revision < 0) {
    return absl::InvalidArgumentError(absl::StrCat("Last-Event-ID: \"", *last, "\" is no revision"));
  }
  read->after = revision;
  return absl::OkStatus();
}

}  // namespace

bool TagCondition::Matches(int64_t mod_revision) const {
  if (mod_revision == 0) return false;
  return any || std::find(revisions.begin(), revisions.end(), mod_revision) != revisions.end();
}

std::string TagOf(int64_t mod_revision) { return absl::StrCat("\"", mod_revision, "\""); }

absl::StatusOr<std::optional<TagCondition>> ParseCondition(const HttpRequest& request,
                                                           std::string_view header) {
  const std::string* text = request.Header(header);
  if (text == nullptr) return std::optional<TagCondition>();
  TagCondition condition;
  absl::string_view rest = absl::StripAsciiWhitespace(*text);
  if (rest == "*") {
    condition.any = true;
    return std::optional<TagCondition>(std::move(condition));
  }
  const absl::Status malformed = absl::InvalidArgumentError(
      absl::StrCat(ToAbsl(header), ": ", *text, " is neither * nor a list of entity tags such as \"42\""));
  while (!rest.empty()) {
    absl::ConsumePrefix(&rest, "W/");
    if (!absl::ConsumePrefix(&rest, "\"")) return malformed;
    const size_t end = rest.find('"');
    if (end == absl::string_view::npos) return malformed;
    int64_t revision = 0;
    // Not a tag of ours: 0 is no key's revision.
    condition.revisions.push_back(absl::SimpleAtoi(rest.substr(0, end), &revision) ? revision : 0);
    rest = absl::StripLeadingAsciiWhitespace(rest.substr(end + 1));
    if (rest.empty()) break;
    if (!absl::ConsumePrefix(&rest, ",")) return malformed;
    rest = absl::StripLeadingAsciiWhitespace(rest);
  }
  if (condition.revisions.empty()) return malformed;
  return std::optional<TagCondition>(std::move(condition));
}

KvRange RangeOf(std::string_view below, bool prefix) {
  KvRange range{.key = std::string(below), .range_end = {}};
  if (!prefix) return range;
  const std::string everything(1, '\0');
  if (below.empty()) return {.key = everything, .range_end = everything};
  range.range_end = range.key;
  while (!range.range_end.empty()) {
    if (const auto last = static_cast<unsigned char>(range.range_end.back()); last != 0xff) {
      range.range_end.back() = static_cast<char>(last + 1);
      return range;
    }
    range.range_end.pop_back();
  }
  range.range_end = everything;
  return range;
}

absl::Status CheckParameters(const HttpRequest& request, std::initializer_list<std::string_view> known) {
  for (size_t i = 0; i < request.query.size(); ++i) {
    const std::string& name = request.query[i].first;
    if (std::find(known.begin(), known.end(), name) == known.end()) {
      return absl::InvalidArgumentError(absl::StrCat("?", name, ": there is no such parameter here"));
    }
    for (size_t j = 0; j < i; ++j) {
      if (request.query[j].first == name) {
        return absl::InvalidArgumentError(absl::StrCat("?", name, " stands there twice"));
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<KvRead> ParseKvRead(const HttpRequest& request) {
  const absl::StatusOr<KvRead::Kind> kind = KindOf(request);
  if (!kind.ok()) return kind.status();
  KvRead read;
  read.kind = *kind;
  using Kind = KvRead::Kind;
  absl::Status known;
  switch (read.kind) {
    case Kind::kValue:
      known = CheckParameters(request, {"stale", "revision", "keys", "prefix", "watch"});
      break;
    case Kind::kWait:
      known = CheckParameters(request, {"wait", "after", "stale"});
      break;
    case Kind::kEvents:
      known = CheckParameters(request, {"watch", "after", "prefix"});
      break;
    case Kind::kKeys:
    case Kind::kPrefix:
      known = CheckParameters(request, {"keys", "prefix", "stale", "revision", "limit", "from"});
      break;
  }
  if (!known.ok()) return known;
  const bool prefix = read.kind == Kind::kKeys || Has(request, "prefix");
  if (request.below.empty() && !prefix) {
    return absl::InvalidArgumentError(
        "no key is named behind /kv/: ask for /kv/?keys to see which there are");
  }
  read.range = RangeOf(request.below, prefix);
  read.stale = Has(request, "stale");

  const absl::StatusOr<int64_t> revision = NumberOf(request, "revision", 1, 0);
  if (!revision.ok()) return revision.status();
  read.revision = *revision;
  const absl::StatusOr<int64_t> limit = NumberOf(request, "limit", 1, kDefaultKvPage);
  if (!limit.ok()) return limit.status();
  if (*limit > kMaxKvPage) {
    return absl::InvalidArgumentError(absl::StrCat("?limit=", *limit, " is more than ", kMaxKvPage));
  }
  read.limit = *limit;
  if (const std::string* from = request.Query("from")) {
    if (!from->starts_with(request.below)) {
      return absl::InvalidArgumentError(
          "?from is a key that begins with the prefix: what `next` said before");
    }
    read.from = *from;
  }
  if (absl::Status status = ParseAfter(request, &read); !status.ok()) return status;
  if (const std::string* text = request.Query("wait")) {
    const absl::StatusOr<absl::Duration> wait = WaitOf(*text);
    if (!wait.ok()) return wait.status();
    read.wait = *wait;
  }
  absl::StatusOr<std::optional<TagCondition>> condition = ParseCondition(request, "if-none-match");
  if (!condition.ok()) return condition.status();
  read.if_none_match = *std::move(condition);
  return read;
}

}  // namespace cairn::server
