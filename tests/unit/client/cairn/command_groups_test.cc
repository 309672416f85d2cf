#include "client/cairn/command_groups.h"

#include <string>
#include <string_view>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::client {
namespace {

std::vector<std::string> CommandsAddedFor(absl::FunctionRef<bool(std::string_view)> is_wanted) {
  CLI::App app;
  Action action;
  AddCommandGroups(app, &action, is_wanted);
  std::vector<std::string> names;
  for (const CLI::App* command : app.get_subcommands([](CLI::App*) { return true; }))
    names.push_back(command->get_name());
  return names;
}

TEST(CommandGroupsTest, EachCommandIsAddedByItsName) {
  const std::vector<std::string> all = CommandsAddedFor([](std::string_view) { return true; });
  ASSERT_THAT(all, testing::Contains("put"));
  for (const std::string& name : all) {
    EXPECT_THAT(CommandsAddedFor([&name](std::string_view each) { return each == name; }),
                testing::Contains(name));
  }
}

TEST(CommandGroupsTest, OtherGroupsAreLeftOut) {
  EXPECT_THAT(CommandsAddedFor([](std::string_view name) { return name == "doctor"; }),
              testing::ElementsAre("doctor"));
}

}  // namespace
}  // namespace cairn::client
