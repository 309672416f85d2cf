#include "client/agent/shared/command.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "absl/strings/numbers.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kLong = absl::Minutes(2);

CommandResult RunCommand(std::vector<std::string> words, absl::Duration timeout = kLong,
                         Command::Output output = Command::Output::kKept) {
  boost::asio::io_context io;
  std::optional<CommandResult> result;
  Command command(
      io, std::move(words), timeout, [&](CommandResult ended) { result = std::move(ended); }, output);
  io.run();
  EXPECT_TRUE(result.has_value());
  return result.value_or(CommandResult{});
}

TEST(CommandTest, SaysHowItEndedAndWhatItWrote) {
  const CommandResult result = RunCommand({"sh", "-c", "echo out; echo err >&2; exit 3"});
  EXPECT_TRUE(result.status.ok()) << result.status;
  EXPECT_EQ(result.exit_code, 3);
  EXPECT_EQ(result.output, "out\nerr\n");
}

TEST(CommandTest, WordsArePassedAsTheyAre) {
  EXPECT_EQ(RunCommand({"printf", "%s", "$HOME `id` ; *"}).output, "$HOME `id` ; *");
}

TEST(CommandTest, LongOutputIsCutAndDoesNotStopIt) {
  const CommandResult result = RunCommand({"head", "-c", "1000000", "/dev/zero"});
  EXPECT_EQ(result.exit_code, 0);
  EXPECT_EQ(result.output.size(), Command::kMostOutputBytes);
}

TEST(CommandTest, OneThatDoesNotExistIsAnError) {
  EXPECT_THAT(std::string(RunCommand({"/nonexistent/program"}).status.message()), HasSubstr("No such file"));
}

TEST(CommandTest, OneThatTakesTooLongIsKilledWithItsChildren) {
  // The child would hold the pipe open for ever.
  const CommandResult result = RunCommand({"sh", "-c", "sleep 1000 & sleep 1000"}, absl::Milliseconds(50));
  EXPECT_TRUE(absl::IsDeadlineExceeded(result.status)) << result.status;
}

TEST(CommandTest, ChildrenLeftBehindDoNotKeepItWaiting) {
  const CommandResult result = RunCommand({"sh", "-c", "sleep 150 & echo $!"});  // longer than kLong
  EXPECT_EQ(result.exit_code, 0);
  int child = 0;
  ASSERT_TRUE(absl::SimpleAtoi(result.output, &child)) << result.output;
  kill(child, SIGTERM);
}

TEST(CommandTest, WhatAReloadHasStartedCanWriteOnceTheReloadHasEnded) {
  const std::filesystem::path directory =
      std::filesystem::path(testing::TempDir()) / ("command_test." + std::to_string(getpid()));
  std::filesystem::create_directories(directory);
  const std::string ended = directory / "ended", written = directory / "written";
  ASSERT_EQ(mkfifo(ended.c_str(), 0600), 0);
  ASSERT_EQ(mkfifo(written.c_str(), 0600), 0);
  // Each end of a FIFO waits for the other. A pipe that nobody reads is an error to write to, not a signal.
  const CommandResult result = RunCommand(
      {"sh", "-c", "(trap '' PIPE; read line < $0; /bin/echo a line of the service; echo $? > $1) &", ended,
       written},
      kLong, Command::Output::kShared);
  EXPECT_EQ(result.exit_code, 0);
  EXPECT_EQ(result.output, "");
  std::ofstream(ended) << "the reload\n";
  std::string exit_code;
  std::ifstream(written) >> exit_code;
  EXPECT_EQ(exit_code, "0");
  std::filesystem::remove_all(directory);
}

TEST(CommandTest, ASignalIsNamed) {
  EXPECT_THAT(std::string(RunCommand({"sh", "-c", "kill -TERM $$"}).status.message()),
              HasSubstr("signal 15"));
}

TEST(CommandTest, OneThatIsGivenUpSaysNothing) {
  boost::asio::io_context io;
  bool called = false;
  {
    const Command command(io, {"sleep", "1000"}, kLong, [&](const CommandResult&) { called = true; });
  }
  io.run();
  EXPECT_FALSE(called);
}

TEST(CommandTest, GetsNoneOfOurFiles) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);  // without close-on-exec
  const CommandResult result =
      RunCommand({"sh", "-c", "[ ! -e /proc/self/fd/" + std::to_string(ends[0]) + " ]"});
  EXPECT_EQ(result.exit_code, 0);
  close(ends[0]);
  close(ends[1]);
}

}  // namespace
}  // namespace cairn::agent
