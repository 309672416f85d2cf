#include "common/log.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/absl_view.h"
#include "common/message_text.h"
#include "common/shown_text.h"

namespace cairn {
namespace {

constexpr std::string_view kLevelNames[] = {"debug", "info", "warn", "error"};

std::string UtcTime(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d%ET%H:%M:%E6SZ", time, absl::UTCTimeZone());
}

// A value that could be mistaken for something else is quoted, so that a line can be taken apart again.
void AppendText(std::string_view value, std::string* line) {
  bool plain = !value.empty();
  for (unsigned char c : value) {
    if (c <= ' ' || c == '"' || c == '=' || c == '\\' || c >= 0x7f) plain = false;
  }
  if (plain) {
    line->append(value);
    return;
  }
  line->append(ShownJson(
      nlohmann::json(value).dump(-1, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace)));
}

struct AppendValue {
  std::string* line;
  void operator()(bool v) const { line->append(v ? "true" : "false"); }
  void operator()(int64_t v) const { absl::StrAppend(line, v); }
  void operator()(uint64_t v) const { absl::StrAppend(line, v); }
  void operator()(double v) const { absl::StrAppend(line, v); }
  void operator()(std::string_view v) const { AppendText(v, line); }
  void operator()(absl::Duration v) const { line->append(absl::FormatDuration(v)); }
  void operator()(const absl::Status& v) const { AppendText(v.ToString(), line); }
};

struct ToJson {
  nlohmann::ordered_json operator()(const absl::Status& v) const { return v.ToString(); }
  nlohmann::ordered_json operator()(absl::Duration v) const { return absl::FormatDuration(v); }
  nlohmann::ordered_json operator()(std::string_view v) const { return v; }
  nlohmann::ordered_json operator()(auto v) const { return v; }
};

}  // namespace

std::string FormatLogLine(LogFormat format, absl::Time time, LogLevel level, std::string_view message,
                          std::span<const LogField> fields) {
  const std::string_view level_name = kLevelNames[static_cast<size_t>(level)];
  if (format == LogFormat::kJson) {
    nlohmann::ordered_json line;
    line["ts"] = UtcTime(time);
    line["level"] = level_name;
    line["msg"] = message;
    for (const LogField& field : fields) line[std::string(field.key)] = std::visit(ToJson{}, field.value);
    return ShownJson(line.dump(-1, ' ', /*ensure_ascii=*/false, nlohmann::json::error_handler_t::replace));
  }
  std::string line =
      absl::StrCat(UtcTime(time), " ", ToAbsl(level_name), level_name.size() == 4 ? "  " : " ");
  line += MessageText(absl::StrReplaceAll(ToAbsl(message), {{"\n", " "}, {"\r", " "}}));
  for (const LogField& field : fields) {
    line.push_back(' ');
    line.append(field.key);
    line.push_back('=');
    std::visit(AppendValue{&line}, field.value);
  }
  return line;
}

}  // namespace cairn
