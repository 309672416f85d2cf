#include "tests/fuzz/target.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/check.h"
#include "common/file.h"
#include "re2/re2.h"
#include "tests/harness/paths.h"

namespace cairn::fuzz {

std::map<std::string, Target>& Targets() {
  static std::map<std::string, Target> targets;
  return targets;
}

bool AddTarget(const char* name, Target target) noexcept { return Targets().emplace(name, target).second; }

Inputs LiteralsOf(const std::vector<std::string>& files) {
  // Comments, includes and characters match too, so that their quotes begin no literal.
  const RE2 token(R"re((?s)//[^\n]*|#include[^\n]*|'\\?.'|R"\((.*?)\)"|"((?:[^"\\\n]|\\.)*)"(\s+")?)re",
                  RE2::Latin1);
  std::set<std::string> literals;
  for (const std::string& name : files) {
    const FileContent file = ReadWholeFile(test_paths::InSource("tests/unit/") + name);
    CAIRN_CHECK(file.opened) << name << " has moved";
    re2::StringPiece rest(file.bytes);
    std::string literal;
    for (std::string raw, escaped, next; RE2::FindAndConsume(&rest, token, &raw, &escaped, &next);) {
      std::string plain;
      literal += absl::CUnescape(escaped, &plain) ? raw + plain : escaped;
      if (next.empty()) {
        literals.insert(std::exchange(literal, {}));
      } else {
        rest = re2::StringPiece(rest.data() - 1, rest.size() + 1);  // The next literal continues this one.
      }
    }
  }
  return {literals.begin(), literals.end()};
}

unsigned TakeByte(std::string_view* input) {
  if (input->empty()) return 0;
  const auto byte = static_cast<unsigned char>(input->front());
  input->remove_prefix(1);
  return byte;
}

// A separator lets the fuzzer change the length of a part with one mutation.
constexpr std::string_view kPartSeparator = "\xfe\xfd\xfc\xfb";

void AppendPart(std::string_view part, std::string* input) { input->append(part).append(kPartSeparator); }

std::string_view TakePart(std::string_view* input) {
  const std::string_view part = input->substr(0, input->find(kPartSeparator));
  input->remove_prefix(std::min(part.size() + kPartSeparator.size(), input->size()));
  return part;
}

}  // namespace cairn::fuzz
