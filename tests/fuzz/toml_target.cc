// Reads an input as a member reads a TOML item. cairn checks the keys first, and toml++ then parses the text.
#include <string>

#include "gtest/gtest.h"
#include "server/services/config/documents.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

void FuzzToml(std::string_view input) {
  const absl::StatusOr<nlohmann::json> document = server::ParseDocument(v1::CONFIG_FORMAT_TOML, input);
  EXPECT_TRUE(document.ok() ? document->is_object() : absl::IsInvalidArgument(document.status()))
      << document.status();
}

const bool kHasToml =
    AddTarget("toml", {FuzzToml, [] { return LiteralsOf({"server/services/config/validation_test.cc"}); }});

}  // namespace
}  // namespace cairn::fuzz
