// The program `fuzzer`. libFuzzer provides main, and ignores the arguments that begin with two dashes.
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <string>
#include <string_view>

#include "google/protobuf/stubs/logging.h"
#include "gtest/gtest.h"
#include "tests/fuzz/target.h"

namespace {

const cairn::fuzz::Target* selected = nullptr;

std::string FuzzerOption(int argc, char** argv, std::string_view prefix) {
  for (int i = 1; i < argc; ++i) {
    if (std::string_view(argv[i]).starts_with(prefix)) return argv[i] + prefix.size();
  }
  return "";
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming,readability-non-const-parameter)
extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const auto found = cairn::fuzz::Targets().find(FuzzerOption(*argc, *argv, "--target="));
  if (found == cairn::fuzz::Targets().end()) {
    std::cerr
        << "usage: fuzzer --target=NAME [--write-seeds=FOLDER | libFuzzer's arguments]\nThe targets are:";
    for (const auto& [name, target] : cairn::fuzz::Targets()) std::cerr << ' ' << name;
    std::cerr << '\n';
    std::exit(2);
  }
  selected = &found->second;
  GTEST_FLAG_SET(throw_on_failure, true);  // libFuzzer saves the input when the exception ends the process.
  google::protobuf::SetLogHandler(nullptr);
  const std::string folder = FuzzerOption(*argc, *argv, "--write-seeds=");
  if (folder.empty()) return 0;
  int number = 0;
  for (const std::string& seed : selected->seeds())
    std::ofstream(folder + "/seed-" + std::to_string(++number), std::ios::binary) << seed;
  std::exit(EXIT_SUCCESS);
}

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  selected->run({reinterpret_cast<const char*>(data), size});
  return 0;
}
