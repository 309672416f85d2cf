// Runs command lines against a fake member and keeps what was printed.
#ifndef CAIRN_TESTS_UNIT_CLIENT_CAIRN_CLI_FIXTURE_H_
#define CAIRN_TESTS_UNIT_CLIENT_CAIRN_CLI_FIXTURE_H_

#include <sstream>
#include <string>
#include <vector>

#include "client/cairn/cli.h"
#include "client/terminal/json.h"
#include "client/terminal/session.h"
#include "gtest/gtest.h"
#include "tests/unit/client/fake_member.h"

namespace cairn::client {

class CliTest : public ::testing::Test {
 protected:
  int Run(std::vector<const char*> arguments, const std::string& input = "") {
    arguments.insert(arguments.begin(),
                     {"cairn", "--endpoints", member_.address().c_str(), "--timeout", "20s"});
    return RunExactly(arguments, input);
  }
  int RunExactly(const std::vector<const char*>& arguments, const std::string& input = "") {
    std::istringstream in(input);
    std::ostringstream out, err;
    const int code = RunCli(static_cast<int>(arguments.size()), arguments.data(),
                            {.in = in, .out = out, .err = err, .interactive = interactive_});
    out_ = out.str();
    err_ = err.str();
    return code;
  }
  // The answer of a command that is run with -o json, which must succeed.
  Json RunJson(std::vector<const char*> arguments, int expected_code = kExitOk) {
    arguments.insert(arguments.begin(), {"-o", "json"});
    EXPECT_EQ(Run(std::move(arguments)), expected_code) << err_;
    return Json::parse(out_, nullptr, /*allow_exceptions=*/false);
  }

  FakeMember member_;
  bool interactive_ = false;  // `input` is what a person types
  std::string out_, err_;
};

}  // namespace cairn::client

#endif  // CAIRN_TESTS_UNIT_CLIENT_CAIRN_CLI_FIXTURE_H_
