// The arguments, variables and files of one start of cairnd.
#ifndef CAIRN_TESTS_UNIT_SERVER_SETTINGS_OPTIONS_WORLD_H_
#define CAIRN_TESTS_UNIT_SERVER_SETTINGS_OPTIONS_WORLD_H_

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/protocols.h"
#include "server/settings/options.h"

namespace cairn::server {

struct World {
  std::vector<std::string> arguments;
  std::map<std::string, std::string> environment = {};
  std::map<std::string, std::string> files = {};

  absl::StatusOr<StartRequest> Parse() const {
    OptionSources sources;
    sources.arguments = arguments;
    sources.protocol_settings = ProtocolSettings();
    sources.environment = [this](const std::string& name) -> std::optional<std::string> {
      const auto found = environment.find(name);
      return found == environment.end() ? std::nullopt : std::optional<std::string>(found->second);
    };
    sources.read_file = [this](const std::string& path) -> absl::StatusOr<std::string> {
      const auto found = files.find(path);
      if (found == files.end()) return absl::NotFoundError("No such file or directory");
      return found->second;
    };
    return ParseOptions(sources);
  }

  Options MustParse() const {
    absl::StatusOr<StartRequest> request = Parse();
    EXPECT_TRUE(request.ok()) << request.status();
    return request.ok() ? request->options : Options();
  }

  std::string Refusal() const {
    const absl::StatusOr<StartRequest> request = Parse();
    EXPECT_FALSE(request.ok());
    EXPECT_EQ(request.status().code(), absl::StatusCode::kInvalidArgument);
    return std::string(request.status().message());
  }
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_SETTINGS_OPTIONS_WORLD_H_
