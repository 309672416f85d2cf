// Items in TOML, as a member reads them: cairn's check of the keys, and then toml++.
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
