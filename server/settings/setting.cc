#include "server/settings/setting.h"

#include "absl/strings/numbers.h"
#include "common/check.h"

namespace cairn::server {

const std::string& SettingValues::Text(const Setting& setting) const {
  const auto found = texts.find(setting.name);
  CAIRN_CHECK(found != texts.end()) << "--" << setting.name << " is not among the settings of a protocol";
  return found->second;
}

bool SettingValues::Boolean(const Setting& setting) const {
  bool value = false;
  const bool is_valid = absl::SimpleAtob(Text(setting), &value);
  CAIRN_CHECK(is_valid) << "--" << setting.name << " is no switch";
  return value;
}

int64_t SettingValues::Integer(const Setting& setting) const {
  int64_t value = 0;
  const bool is_valid = absl::SimpleAtoi(Text(setting), &value);
  CAIRN_CHECK(is_valid) << "--" << setting.name << " is no number";
  return value;
}

absl::Duration SettingValues::Duration(const Setting& setting) const {
  absl::Duration value;
  const bool is_valid = absl::ParseDuration(Text(setting), &value);
  CAIRN_CHECK(is_valid) << "--" << setting.name << " is no duration";
  return value;
}

}  // namespace cairn::server
