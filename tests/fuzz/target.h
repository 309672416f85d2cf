// A fuzz target feeds bytes to one parser, and checks the outcome with GoogleTest's macros.
#ifndef CAIRN_TESTS_FUZZ_TARGET_H_
#define CAIRN_TESTS_FUZZ_TARGET_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::fuzz {

using Inputs = std::vector<std::string>;

struct Target {
  void (*run)(std::string_view input);
  Inputs (*seeds)();  // builds the starting inputs from the unit tests
};

// By name. Each file of this folder adds its targets.
std::map<std::string, Target>& Targets();
bool AddTarget(const char* name, Target target) noexcept;

// Returns the distinct string literals of these files, which are below tests/unit.
Inputs LiteralsOf(const std::vector<std::string>& files);

// Removes the first byte, with which an input selects a variant. Returns 0 for an empty input.
unsigned TakeByte(std::string_view* input);

// Appends a part that TakePart() removes again. An input can thus hold several packets.
void AppendPart(std::string_view part, std::string* input);
std::string_view TakePart(std::string_view* input);

}  // namespace cairn::fuzz

#endif  // CAIRN_TESTS_FUZZ_TARGET_H_
