// Checks raw settings and converts them to their types.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SETTINGS_SETTING_CONVERTER_H_
#define CAIRN_SERVER_SETTINGS_SETTING_CONVERTER_H_

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/url.h"
#include "server/settings/options.h"
#include "server/settings/settings.h"

namespace cairn::server {

inline constexpr size_t kMaxMembers = 15;

// The converter keeps the first error. The results of later calls then have no meaning.
class Converter {
 public:
  explicit Converter(const RawSettings& raw) : raw_(raw) {}

  const absl::Status& status() const { return status_; }
  // The warning, if the first error is in a value that must not stop the start.
  const std::optional<StartNote>& lenient_error() const { return lenient_error_; }
  const std::vector<StartNote>& changed_limits() const { return changed_limits_; }

  const std::vector<Setting>& settings() const { return raw_.known; }
  bool IsSet(std::string_view name) const { return raw_.values.contains(name); }

  std::string Text(std::string_view name) const {
    const auto found = raw_.values.find(name);
    if (found != raw_.values.end()) return found->second.text;
    const Setting* setting = raw_.Find(name);
    return setting == nullptr ? std::string() : std::string(setting->default_value);
  }

  int64_t Integer(std::string_view name, int64_t min, int64_t max) {
    const std::string text = Text(name);
    int64_t value = 0;
    if (!absl::SimpleAtoi(text, &value) || value < min || value > max) {
      const Setting* setting = raw_.Find(name);
      const std::string_view unit = setting == nullptr ? "" : setting->placeholder;
      Fail(name, absl::StrCat("\"", text, "\" is not a whole number", unit == "MS" ? " of milliseconds" : "",
                              min == INT64_MIN ? "" : absl::StrCat(" from ", min, " to ", max),
                              unit == "BYTES" ? ": write a size like 4096, 4MiB or 8GiB" : ""));
    }
    return value;
  }

  // For a limit of which etcd accepts any value. A value outside the range takes the nearest one within it,
  // and 0 takes the default. Both give a warning.
  int64_t Limit(std::string_view name, int64_t min, int64_t max) {
    uint64_t wanted = 0;
    if (!absl::SimpleAtoi(Text(name), &wanted)) return Integer(name, min, max);
    uint64_t taken = wanted;
    if (wanted == 0 && min > 0) (void)absl::SimpleAtoi(std::string(raw_.Find(name)->default_value), &taken);
    taken = std::clamp<uint64_t>(taken, min, max);
    if (taken != wanted) NoteLimit(name, absl::StrCat(taken), absl::StrCat(min, " to ", max));
    return static_cast<int64_t>(taken);
  }

  // The same for a duration. If it is 0 or less, the result is `for_zero`, without a warning.
  absl::Duration TimeLimit(std::string_view name, absl::Duration min, absl::Duration max,
                           absl::Duration for_zero) {
    absl::Duration wanted;
    if (!absl::ParseDuration(Text(name), &wanted)) return Duration(name, min, max);
    if (wanted <= absl::ZeroDuration()) return for_zero;
    const absl::Duration taken = std::clamp(wanted, min, max);
    if (taken != wanted) {
      NoteLimit(name, absl::FormatDuration(taken),
                absl::StrCat(absl::FormatDuration(min), " to ", absl::FormatDuration(max)));
    }
    return taken;
  }

  bool Boolean(std::string_view name) {
    bool value = false;
    if (!absl::SimpleAtob(Text(name), &value)) {
      Fail(name, absl::StrCat("\"", Text(name), "\" is neither true nor false"));
    }
    return value;
  }

  absl::Duration Duration(std::string_view name, absl::Duration min, absl::Duration max) {
    absl::Duration value;
    if (!absl::ParseDuration(Text(name), &value) || value < min || value > max) {
      Fail(name, absl::StrCat("\"", Text(name), "\" is not a duration from ", absl::FormatDuration(min),
                              " to ", absl::FormatDuration(max), ": write it like 30s or 10m",
                              max > absl::Hours(24) ? ", or as whole days like 2d" : ""));
    }
    return value;
  }

  std::vector<Url> Urls(std::string_view name, std::string_view scheme = "http") {
    absl::StatusOr<std::vector<Url>> urls = ParseUrls(Text(name), scheme);
    if (!urls.ok()) {
      Fail(name, std::string(urls.status().message()));
      return {};
    }
    return *std::move(urls);
  }

  template <typename T>
  T Choice(std::string_view name, std::initializer_list<std::pair<std::string_view, T>> choices) {
    const std::string text = Text(name);
    std::vector<std::string> names;
    for (const auto& [choice, value] : choices) {
      if (choice == text) return value;
      names.emplace_back(choice);
    }
    Fail(name, absl::StrCat("\"", text, "\" is none of ", absl::StrJoin(names, ", ")));
    return choices.begin()->second;
  }

  void Fail(std::string_view name, const std::string& why) {
    if (!status_.ok()) return;
    const auto found = raw_.values.find(name);
    const std::string origin = found != raw_.values.end() ? found->second.origin : "--" + std::string(name);
    status_ = absl::InvalidArgumentError(absl::StrCat(origin, ": ", why));
    if (found != raw_.values.end() && found->second.is_lenient) {
      lenient_error_ = {LogLevel::kWarn, "a setting is ignored", origin, why};
    }
  }

 private:
  void NoteLimit(std::string_view name, const std::string& taken, const std::string& range) {
    changed_limits_.push_back({LogLevel::kWarn, "a limit is outside cairn's range, so it is " + taken,
                               "--" + std::string(name), "use a value from " + range});
  }

  const RawSettings& raw_;
  std::vector<StartNote> changed_limits_;
  absl::Status status_;
  std::optional<StartNote> lenient_error_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_SETTING_CONVERTER_H_
